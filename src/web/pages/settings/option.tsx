/** One option of the profile: its meaning, and a field for each server or one for both. */
import type { JSX } from 'preact';
import { SERVERS, type ServerName } from '../../../base/index.ts';
import { whyForbidden } from '../../session.ts';
import { latestPair } from '../../state.ts';
import { asSentence } from '../../format.ts';
import {
  edits,
  editIssues,
  serversIn,
  profiles,
  savedValue,
  settingAt,
  shownValue,
  applyEdit,
  loadErrors,
  needsRestart,
  waitsFor,
  warningsAt,
  type EditScope,
  type WebSetting,
} from './edits.ts';

export function OptionRow({ setting }: Readonly<{ setting: WebSetting }>): JSX.Element {
  const { key, meaning, isShared } = setting;
  const scopes: readonly EditScope[] = isShared ? ['both'] : SERVERS;
  const issue = editIssues.value.get(key);
  const isChanged = edits.value.some((edit) => edit.key === key);
  const className =
    issue !== undefined ? 'faulty' : isChanged ? 'changed' : waiting(key).length > 0 ? 'waits' : '';
  const why = whyFixed(setting);
  const under = underText(setting, issue, why);
  const warnings = issue === undefined ? warningsAt(key) : [];
  return (
    <div class={`option ${isShared ? 'one' : ''} ${className}`}>
      <div>
        <code>{key}</code> <span class="effect">{needsRestart(key) ? 'needs a restart' : 'no restart'}</span>
        <p class="meaning">
          {meaning.split('`').map((part, n) => (n % 2 === 0 ? part : <code key={n}>{part}</code>))}
        </p>
      </div>
      <div class="values">
        {scopes.map((scope) => (
          <Value key={scope} setting={setting} scope={scope} isFixed={why !== null} />
        ))}
        {under === '' && warnings.length === 0 ? null : (
          <p class="under" id={`${key} under`}>
            {warnings.map((text) => (
              <span key={text} class="warning">
                Warning: {text}.{' '}
              </span>
            ))}
            {under}
          </p>
        )}
      </div>
    </div>
  );
}

function Value({
  setting,
  scope,
  isFixed,
}: Readonly<{ setting: WebSetting; scope: EditScope; isFixed: boolean }>): JSX.Element {
  const { key, choices } = setting;
  const value = shownValue(key, scope);
  const where = scope === 'both' ? 'both servers' : scope;
  const isSilent = serversIn(scope).every((server) => profiles.value[server] === undefined);
  if (isFixed || isSilent)
    return (
      <p class="fixed">
        <span class="where">{where}</span>
        {isSilent ? placeholder(scope) : value === '' ? '–' : value}
      </p>
    );
  const common = {
    id: `${scope} ${key}`,
    'aria-label': `${key}, ${where}`,
    'aria-describedby': `${key} under`,
    'aria-invalid': editIssues.value.has(key),
    value,
  };
  const set = (typed: string): void => applyEdit({ key, place: scope, value: typed });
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
function placeholder(scope: EditScope): string {
  const servers = serversIn(scope);
  if (servers.every((server) => latestPair.value?.[server] === null)) return 'not responding';
  return servers.every((server) => loadErrors.value[server] !== undefined) ? 'not known' : '…';
}

/** Returns why the setting can't be changed here now; null if it can. */
function whyFixed({ key, isShared, writtenAs }: WebSetting): string | null {
  for (const server of SERVERS) {
    const own = settingAt(profiles.value, server, key);
    if (own !== undefined && own.whyFixed !== null) return `It ${own.whyFixed}.`;
  }
  // The page says so once for all settings.
  if (whyForbidden('decide') !== null) return '';
  const silent = SERVERS.find((server) => profiles.value[server] === undefined);
  return silent !== undefined && (isShared || writtenAs !== null)
    ? `This must match on both servers, and the value of the ${silent} is not known.`
    : null;
}

/** Servers that run with another value than their file has. */
const waiting = (key: string) => SERVERS.filter((server) => waitsFor(server, key) !== null);

function underText(
  { key, isShared, writtenAs, wanted, choices, usual }: WebSetting,
  issue: string | undefined,
  why: string | null,
): string {
  const changed = edits.value.filter((edit) => edit.key === key);
  const was = changed.map(({ place: scope }) => {
    const value = savedValue(key, scope);
    return `${scope === 'both' ? 'It was' : `The ${scope} had`} ${valueText(value)}.`;
  });
  if (issue !== undefined) return [asSentence(issue), ...was].join(' ');
  const values = SERVERS.map((server) => settingAt(profiles.value, server, key)?.value);
  const isDifferent = isShared && values.every((value) => value !== undefined) && values[0] !== values[1];
  return [
    ...(isDifferent
      ? [`Both servers must have the same value, but the secondary has ${values[1] ?? ''}.`]
      : []),
    ...was,
    ...(changed.length > 0 && choices.length === 0 && wanted !== 'text' ? [`Expected: ${wanted}.`] : []),
    ...(usual !== null && usual !== '' && values.some((value) => value !== undefined && value !== usual)
      ? [`Default: ${usual}.`]
      : []),
    ...(changed.length > 0 ? [] : runningText(key)),
    ...(writtenAs === null || why !== null ? [] : [`Also written as ${writtenAs} of the other server.`]),
    ...(why === null || why === '' ? [] : [why]),
  ].join(' ');
}

function runningText(key: string): string[] {
  const found = waiting(key).map((server) => ({
    server,
    value: settingAt(profiles.value, server, key)?.running ?? '',
  }));
  const [first, second] = found;
  const until = (server: ServerName, whose: string): string =>
    waitsFor(server, key) === 'restart' ? `Until ${whose} restart` : 'Until the file is applied';
  if (first !== undefined && first.value === second?.value)
    return [`${until(first.server, 'their')}, both servers run with ${valueText(first.value)}.`];
  return found.map(
    ({ server, value }) => `${until(server, 'its')}, the ${server} runs with ${valueText(value)}.`,
  );
}

const valueText = (value: string): string => (value === '' ? 'an empty value' : value);
