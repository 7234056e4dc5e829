/** The user's edits, and the settings as loaded from the servers. They are kept when another page is opened. */
import { computed, signal } from '@preact/signals';
import { otherServer, SERVERS, type ServerName } from '../../../base/index.ts';
import type { ResponseTo } from '../../responses.ts';
import { get, post, ApiError, NoResponseError } from '../../api.ts';
import { whyForbidden } from '../../session.ts';
import { latestPair } from '../../state.ts';

type Profile = ResponseTo<'GET /profile'>;
export type WebSetting = Profile['settings'][number];
/** The server that the value belongs to. `both`: it must match on both. */
export type EditScope = ServerName | 'both';
export type SettingEdit = Readonly<{ key: string; place: EditScope; value: string }>;
/** A server accepts the value, but it may not mean what the operator wants. `text` starts with the key. */
export type SettingWarning = Readonly<{ key: string; text: string }>;
type Fault = Profile['faults'][number];
type Profiles = Readonly<Partial<Record<ServerName, Profile>>>;

/** Time without a keystroke after which the servers check what was typed. */
const DEBOUNCE_MS = 400;
const RETRY_MS = 5_000;
/** MQTT's highest number of seconds means no limit. Files keep the number, which every release can read. */
const UNLIMITED = { saved: '4294967295', listed: '4294967295 s', shown: 'unlimited' } as const;

export const profiles = signal<Profiles>({});
/** Why a server does not show its settings, although it is responding. */
export const loadErrors = signal<Readonly<Partial<Record<ServerName, string>>>>({});
/** Steps that are left for the operator after saving. */
export const leftToDo = signal<readonly string[]>([]);
/** What each server has made of the last save. `processes`: those that ran then, because it holds only for them. */
export const lastSave = signal<Readonly<{ texts: readonly string[]; processes: string }> | null>(null);
/** Changes when a server stops responding, or starts. */
export const processes = computed(() =>
  SERVERS.map((server) => latestPair.value?.[server]?.pid ?? '').join(' '),
);
/** By place and key. */
const typed = signal<ReadonlyMap<string, SettingEdit>>(new Map());
/** What is wrong with the typed values, by key. */
export const editIssues = signal<ReadonlyMap<string, string>>(new Map());

/** The warnings that the files would have with the typed values. */
const trialWarnings = signal<readonly SettingWarning[]>([]);

export const edits = computed(() => [...typed.value.values()]);
export const savedWarnings = computed(() =>
  warningsIn(SERVERS.flatMap((server) => profiles.value[server]?.faults ?? [])),
);
/** Those that the typed values cause. */
export const editWarnings = computed(() =>
  trialWarnings.value.filter(
    ({ key, text }) => isEdited(key) || !savedWarnings.value.some((saved) => saved.text === text),
  ),
);
const isEdited = (key: string): boolean => edits.value.some((edit) => edit.key === key);

export const warningsAt = (key: string): readonly string[] =>
  [...editWarnings.value, ...(isEdited(key) ? [] : savedWarnings.value)]
    .filter((warning) => warning.key === key)
    .map(({ text }) => text.replace(`${key}: `, ''));

/** Both servers report a value that both have. */
export function warningsIn(faults: readonly Fault[]): readonly SettingWarning[] {
  const warnings = faults.filter(({ isWarning }) => isWarning === true);
  return [...new Map(warnings.map(({ key = '', text }) => [text, { key, text }])).values()];
}

const nameOf = (scope: EditScope, key: string): string => `${scope} ${key}`;

export const serversIn = (scope: EditScope): readonly ServerName[] => (scope === 'both' ? SERVERS : [scope]);
export const settingAt = (found: Profiles, server: ServerName, key: string): WebSetting | undefined =>
  found[server]?.settings.find((one) => one.key === key);

export const needsRestart = (key: string): boolean =>
  SERVERS.some((server) => settingAt(profiles.value, server, key)?.isLive === false);

/** Returns what a server waits for before it uses the value in its file; null if it uses that value. */
export function waitsFor(server: ServerName, key: string): 'restart' | 'apply' | null {
  if ((settingAt(profiles.value, server, key)?.running ?? null) === null) return null;
  const isEditedByHand = latestPair.value?.[server]?.profile?.edited.some((one) =>
    `${one}.`.startsWith(`${key}.`),
  );
  return needsRestart(key) && isEditedByHand !== true ? 'restart' : 'apply';
}

/** Returns the value in the files. If they differ although they must not, it is that of the primary. */
export const savedValue = (key: string, scope: EditScope, found = profiles.value): string =>
  serversIn(scope)
    .map((server) => settingAt(found, server, key)?.value)
    .find((value) => value !== undefined) ?? '';

export const shownValue = (key: string, scope: EditScope): string =>
  typed.value.get(nameOf(scope, key))?.value ?? savedValue(key, scope);

/** `values`: the differing values in each server's file, which should match. */
export type SettingMismatch = Readonly<{
  key: string;
  scope: EditScope;
  values: Readonly<Record<ServerName, string>>;
}>;

/** Happens if one of the files was edited by hand, or if a server failed after only one file was saved. */
export const mismatches = computed(() =>
  SERVERS.flatMap((server) =>
    (profiles.value[server]?.settings ?? []).flatMap((setting) => mismatchOf(server, setting)),
  ),
);

function mismatchOf(server: ServerName, setting: WebSetting): readonly SettingMismatch[] {
  const { key, value, isShared, writtenAs, whyFixed } = setting;
  const there = isShared && server === 'primary' ? key : writtenAs;
  const other = otherServer(server);
  const found = there === null ? undefined : settingAt(profiles.value, other, there)?.value;
  // The port of a disabled listener has no meaning.
  const isOff = settingAt(profiles.value, server, key.replace(/[^.]+$/, 'enabled'))?.value === 'false';
  if (found === undefined || found === value || whyFixed !== null || (!isShared && isOff)) return [];
  const values = { primary: value, secondary: value, [other]: found };
  return [{ key, scope: isShared ? 'both' : server, values }];
}

/** Shows each answer as soon as it arrives, because one of the servers may be frozen. */
export async function loadProfiles(): Promise<void> {
  await Promise.all(
    SERVERS.map(async (on) => {
      const found = latestPair.value?.[on] === null ? undefined : await profileOf(on);
      const { [on]: _, ...others } = profiles.value;
      profiles.value = found === undefined ? others : { ...others, [on]: found };
      const { [on]: __, ...reasons } = loadErrors.value;
      if (found !== undefined || latestPair.value?.[on] === null) loadErrors.value = reasons;
    }),
  );
}

/** Loads until each server that is responding has shown its settings. Returns a function that ends this. */
export function keepLoading(): () => void {
  let isWanted = true;
  const attempt = async (): Promise<void> => {
    if (!isWanted) return;
    await loadProfiles();
    if (SERVERS.some((on) => latestPair.value?.[on] !== null && profiles.value[on] === undefined))
      setTimeout(() => void attempt(), RETRY_MS);
  };
  void attempt();
  return () => (isWanted = false);
}

/** Returns undefined if the server can't be asked. */
const profileOf = (on: ServerName): Promise<Profile | undefined> =>
  get('/profile', { on }).then(readable, (error: unknown) => {
    if (error instanceof ApiError) loadErrors.value = { ...loadErrors.value, [on]: error.message };
    else if (!(error instanceof NoResponseError)) throw error;
    return undefined;
  });

function readable(profile: Profile): Profile {
  const shown = <T extends string | null>(value: T): T | string =>
    value === UNLIMITED.listed ? UNLIMITED.shown : value;
  const settings = profile.settings.map((one) => ({
    ...one,
    value: shown(one.value),
    usual: shown(one.usual),
    running: shown(one.running),
    wanted: one.usual === UNLIMITED.listed ? `${UNLIMITED.shown}, or ${one.wanted}` : one.wanted,
  }));
  return { ...profile, settings };
}

function valueToSave({ key, place: scope, value }: SettingEdit): string {
  const takesIt = serversIn(scope).some((server) => {
    const setting = settingAt(profiles.value, server, key);
    return setting?.usual === UNLIMITED.shown || setting?.value === UNLIMITED.shown;
  });
  return takesIt && value.trim().toLowerCase() === UNLIMITED.shown ? UNLIMITED.saved : value;
}

export function applyEdit(edit: SettingEdit): void {
  lastSave.value = null;
  const next = new Map(typed.value);
  const isBack = serversIn(edit.place).every((server) => {
    const setting = settingAt(profiles.value, server, edit.key);
    return setting === undefined || setting.value === edit.value;
  });
  // The other file still needs the value that this one has.
  const isWrong = mismatches.value.some(({ key, scope }) => key === edit.key && scope === edit.place);
  if (isBack && !isWrong) next.delete(nameOf(edit.place, edit.key));
  else next.set(nameOf(edit.place, edit.key), edit);
  typed.value = next;
  checkSoon();
}

export function discardEdits(some: readonly SettingEdit[] = edits.value): void {
  const next = new Map(typed.value);
  for (const { place: scope, key } of some) next.delete(nameOf(scope, key));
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
    editIssues.value = new Map();
    trialWarnings.value = [];
    return;
  }
  pause = setTimeout(() => void check(number), DEBOUNCE_MS);
}

async function check(number: number): Promise<void> {
  const found = whyForbidden('decide') === null ? await sendEdits(true).catch(() => null) : null;
  // The user has typed more in the meantime, which gets its own check.
  if (number !== checks) return;
  isChecking.value = false;
  editIssues.value = found === null ? new Map() : issuesIn(found);
  trialWarnings.value = found?.kind === 'done' ? warningsIn(found.faults.map(({ fault }) => fault)) : [];
}

function issuesIn(found: ResponseTo<'POST /profile'>): ReadonlyMap<string, string> {
  if (found.kind !== 'done') return new Map([['', found.why]]);
  return new Map(
    found.faults
      .filter(({ fault }) => fault.isWarning !== true)
      .map(({ fault: { key = '', text } }) => [key, text.replace(`${key}: `, '')]),
  );
}

/** Saves all edits, or only checks them. */
export function sendEdits(isTrial: boolean): Promise<ResponseTo<'POST /profile'>> {
  const changes = edits.value.map(
    (edit) =>
      ({
        key: edit.key,
        value: valueToSave(edit),
        on: edit.place === 'both' ? 'primary' : edit.place,
      }) as const,
  );
  const { primary, secondary } = profiles.value;
  return post('/profile', {
    changes,
    hashes: { primary: primary?.hash, secondary: secondary?.hash },
    isTrial,
  });
}
