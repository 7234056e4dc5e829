/** The user's edits, and the settings as loaded from the servers. They are kept when another page is opened. */
import { computed, signal } from '@preact/signals';
import type { AnswerTo } from '../../answers.ts';
import { get, post, Refused, Silent } from '../../api.ts';
import { whyNot } from '../../session.ts';
import { otherOf, SERVERS, sight, type ServerName } from '../../state.ts';

type Profile = AnswerTo<'GET /profile'>;
export type Setting = Profile['settings'][number];
/** The server that the value belongs to. `both`: it must match on both. */
export type Place = ServerName | 'both';
export type Edit = Readonly<{ key: string; place: Place; value: string }>;
type Profiles = Readonly<Partial<Record<ServerName, Profile>>>;

/** Time without a keystroke after which the servers check what was typed. */
const PAUSE_MS = 400;
const AGAIN_MS = 5_000;

export const profiles = signal<Profiles>({});
/** Why a server does not show its settings, although it is responding: it may have an older release. */
export const unread = signal<Readonly<Partial<Record<ServerName, string>>>>({});
/** Steps that are left for the operator after saving. */
export const leftToDo = signal<readonly string[]>([]);
/** By place and key. */
const typed = signal<ReadonlyMap<string, Edit>>(new Map());
/** What is wrong with the typed values, by key. */
export const faults = signal<ReadonlyMap<string, string>>(new Map());

export const edits = computed(() => [...typed.value.values()]);
const nameOf = (place: Place, key: string): string => `${place} ${key}`;

export const placesOf = (place: Place): readonly ServerName[] => (place === 'both' ? SERVERS : [place]);
export const settingAt = (found: Profiles, server: ServerName, key: string): Setting | undefined =>
  found[server]?.settings.find((one) => one.key === key);

/** Returns the value in the files. If they differ although they must not, it is that of the primary. */
export const savedValue = (key: string, place: Place, found = profiles.value): string =>
  placesOf(place)
    .map((server) => settingAt(found, server, key)?.value)
    .find((value) => value !== undefined) ?? '';

export const shownValue = (key: string, place: Place): string =>
  typed.value.get(nameOf(place, key))?.value ?? savedValue(key, place);

/** `values`: the differing values in each server's file, which should match. */
export type Mismatch = Readonly<{ key: string; place: Place; values: Readonly<Record<ServerName, string>> }>;

/** Happens if one of the files was edited by hand, or if a server failed after only one file was saved. */
export const mismatches = computed(() =>
  SERVERS.flatMap((server) =>
    (profiles.value[server]?.settings ?? []).flatMap((setting) => mismatchOf(server, setting)),
  ),
);

function mismatchOf(server: ServerName, setting: Setting): readonly Mismatch[] {
  const { key, value, isShared, writtenAs, whyFixed } = setting;
  const there = isShared && server === 'primary' ? key : writtenAs;
  const other = otherOf(server);
  const found = there === null ? undefined : settingAt(profiles.value, other, there)?.value;
  // The port of a disabled listener has no meaning.
  const isOff = settingAt(profiles.value, server, key.replace(/[^.]+$/, 'enabled'))?.value === 'false';
  if (found === undefined || found === value || whyFixed !== null || (!isShared && isOff)) return [];
  const values = { primary: value, secondary: value, [other]: found };
  return [{ key, place: isShared ? 'both' : server, values }];
}

/** Shows each answer as soon as it arrives, because one of the servers may be frozen. */
export async function load(): Promise<void> {
  await Promise.all(
    SERVERS.map(async (on) => {
      const found = sight.value?.[on] === null ? undefined : await profileOf(on);
      const { [on]: _, ...others } = profiles.value;
      profiles.value = found === undefined ? others : { ...others, [on]: found };
      const { [on]: __, ...reasons } = unread.value;
      if (found !== undefined || sight.value?.[on] === null) unread.value = reasons;
    }),
  );
}

/** Loads until each server that is responding has shown its settings. Returns a function that ends this. */
export function keepLoading(): () => void {
  let isWanted = true;
  const attempt = async (): Promise<void> => {
    if (!isWanted) return;
    await load();
    if (SERVERS.some((on) => sight.value?.[on] !== null && profiles.value[on] === undefined))
      setTimeout(() => void attempt(), AGAIN_MS);
  };
  void attempt();
  return () => (isWanted = false);
}

/** Returns undefined if the server can't be asked. */
const profileOf = (on: ServerName): Promise<Profile | undefined> =>
  get('/profile', { on }).catch((error: unknown) => {
    if (error instanceof Refused) unread.value = { ...unread.value, [on]: error.message };
    else if (!(error instanceof Silent)) throw error;
    return undefined;
  });

export function type(edit: Edit): void {
  const next = new Map(typed.value);
  const isBack = placesOf(edit.place).every((server) => {
    const setting = settingAt(profiles.value, server, edit.key);
    return setting === undefined || setting.value === edit.value;
  });
  // The other file still needs the value that this one has.
  const isWrong = mismatches.value.some(({ key, place }) => key === edit.key && place === edit.place);
  if (isBack && !isWrong) next.delete(nameOf(edit.place, edit.key));
  else next.set(nameOf(edit.place, edit.key), edit);
  typed.value = next;
  checkSoon();
}

export function discard(some: readonly Edit[] = edits.value): void {
  const next = new Map(typed.value);
  for (const { place, key } of some) next.delete(nameOf(place, key));
  typed.value = next;
  checkSoon();
}

let pause: ReturnType<typeof setTimeout> | undefined;
let checks = 0;
/** True until the servers have checked everything that was typed. */
export const isChecking = signal(false);

function checkSoon(): void {
  clearTimeout(pause);
  const number = (checks += 1);
  isChecking.value = edits.value.length > 0;
  if (!isChecking.value) {
    faults.value = new Map();
    return;
  }
  pause = setTimeout(() => void check(number), PAUSE_MS);
}

async function check(number: number): Promise<void> {
  const found = whyNot('decide') === null ? await sent(true).catch(() => null) : null;
  // The user has typed more in the meantime, which gets its own check.
  if (number !== checks) return;
  isChecking.value = false;
  faults.value = found === null ? new Map() : faultsIn(found);
}

function faultsIn(found: AnswerTo<'POST /profile'>): ReadonlyMap<string, string> {
  if (found.kind !== 'done') return new Map([['', found.why]]);
  return new Map(
    found.faults
      .filter(({ fault }) => fault.isWarning !== true)
      .map(({ fault: { key = '', text } }) => [key, text.replace(`${key}: `, '')]),
  );
}

/** Saves all edits, or only checks them. */
export function sent(isTrial: boolean): Promise<AnswerTo<'POST /profile'>> {
  const changes = edits.value.map(
    ({ key, place, value }) => ({ key, value, on: place === 'both' ? 'primary' : place }) as const,
  );
  const { primary, secondary } = profiles.value;
  return post('/profile', {
    changes,
    hashes: { primary: primary?.hash, secondary: secondary?.hash },
    isTrial,
  });
}
