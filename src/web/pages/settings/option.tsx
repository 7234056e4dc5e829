/** One option of the profile: its meaning, and a field for each server or one for both. */
import type { JSX } from 'preact';
import { whyNot } from '../../session.ts';
import { SERVERS, sight } from '../../state.ts';
import { sentence } from '../../words.ts';
import {
  edits,
  faults,
  placesOf,
  profiles,
  savedValue,
  settingAt,
  shownValue,
  type,
  unread,
  type Place,
  type Setting,
} from './edits.ts';

export function Option({ setting }: Readonly<{ setting: Setting }>): JSX.Element {
  const { key, meaning, isShared } = setting;
  const places: readonly Place[] = isShared ? ['both'] : SERVERS;
  const fault = faults.value.get(key);
  const isChanged = edits.value.some((edit) => edit.key === key);
  const look =
    fault !== undefined ? 'faulty' : isChanged ? 'changed' : waiting(key).length > 0 ? 'waits' : '';
  const why = whyFixed(setting);
  const under = underText(setting, fault, why);
  return (
    <div class={`option ${isShared ? 'one' : ''} ${look}`}>
      <div>
        <code>{key}</code>
        <p class="meaning">{meaning}</p>
      </div>
      <div class="values">
        {places.map((place) => (
          <Value key={place} setting={setting} place={place} isFixed={why !== null} />
        ))}
        {under === '' ? null : (
          <p class="under" id={`${key} under`}>
            {under}
          </p>
        )}
      </div>
    </div>
  );
}

function Value({
  setting,
  place,
  isFixed,
}: Readonly<{ setting: Setting; place: Place; isFixed: boolean }>): JSX.Element {
  const { key, choices } = setting;
  const value = shownValue(key, place);
  const where = place === 'both' ? 'both servers' : place;
  const isSilent = placesOf(place).every((server) => profiles.value[server] === undefined);
  if (isFixed || isSilent)
    return (
      <p class="fixed">
        <span class="where">{where}</span>
        {isSilent ? silence(place) : value === '' ? '–' : value}
      </p>
    );
  const common = {
    id: `${place} ${key}`,
    'aria-label': `${key}, ${where}`,
    'aria-describedby': `${key} under`,
    'aria-invalid': faults.value.has(key),
    value,
  };
  const set = (typed: string): void => type({ key, place, value: typed });
  return (
    <label>
      <span class="where">{where}</span>
      {choices.length === 0 ? (
        <input
          type="text"
          spellcheck={false}
          autocomplete="off"
          {...common}
          onInput={({ currentTarget }) => set(currentTarget.value)}
        />
      ) : (
        <select {...common} onChange={({ currentTarget }) => set(currentTarget.value)}>
          {(choices.includes(value) ? choices : [value, ...choices]).map((choice) => (
            <option key={choice} value={choice}>
              {choice}
            </option>
          ))}
        </select>
      )}
    </label>
  );
}

/** The servers are asked one by one, so an answer may still come. */
function silence(place: Place): string {
  const servers = placesOf(place);
  if (servers.every((server) => sight.value?.[server] === null)) return 'not responding';
  return servers.every((server) => unread.value[server] !== undefined) ? 'not known' : '…';
}

/** Returns why the setting can't be changed here now; null if it can. */
function whyFixed({ key, isShared, writtenAs }: Setting): string | null {
  for (const server of SERVERS) {
    const own = settingAt(profiles.value, server, key);
    if (own !== undefined && own.whyFixed !== null) return `It ${own.whyFixed}.`;
  }
  // The page says so once for all settings.
  if (whyNot('decide') !== null) return '';
  const silent = SERVERS.find((server) => profiles.value[server] === undefined);
  return silent !== undefined && (isShared || writtenAs !== null)
    ? `This must match on both servers, and the value of the ${silent} is not known.`
    : null;
}

/** Servers that run with another value until their restart. */
const waiting = (key: string) =>
  SERVERS.filter((server) => (settingAt(profiles.value, server, key)?.running ?? null) !== null);

function underText(
  { key, isShared, writtenAs, wanted, choices }: Setting,
  fault: string | undefined,
  why: string | null,
): string {
  const changed = edits.value.filter((edit) => edit.key === key);
  const was = changed.map(({ place }) => {
    const value = savedValue(key, place);
    return `${place === 'both' ? 'It was' : `The ${place} had`} ${valueText(value)}.`;
  });
  if (fault !== undefined) return [sentence(fault), ...was].join(' ');
  const values = SERVERS.map((server) => settingAt(profiles.value, server, key)?.value);
  const isDifferent = isShared && values.every((value) => value !== undefined) && values[0] !== values[1];
  return [
    ...(isDifferent
      ? [`Both servers must have the same value, but the secondary has ${values[1] ?? ''}.`]
      : []),
    ...was,
    ...(changed.length > 0 && choices.length === 0 ? [`Expected: ${wanted}.`] : []),
    ...(changed.length > 0 ? [] : runningText(key)),
    ...(writtenAs === null || why !== null ? [] : [`Also written as ${writtenAs} of the other server.`]),
    // The heading says so for all of them.
    ...(why === null || why === '' || why === FILE_ONLY ? [] : [why]),
  ].join(' ');
}

const FILE_ONLY = 'It can only be changed in the file.';

function runningText(key: string): string[] {
  const found = waiting(key).map((server) => ({
    server,
    value: settingAt(profiles.value, server, key)?.running ?? '',
  }));
  const [first, second] = found;
  if (first !== undefined && first.value === second?.value)
    return [`Until their restart, both servers run with ${valueText(first.value)}.`];
  return found.map(({ server, value }) => `Until its restart, the ${server} runs with ${valueText(value)}.`);
}

const valueText = (value: string): string => (value === '' ? 'an empty value' : value);
