/** Plans an apply: decides for each key which server's file has the value to use, and which server must take it. */
import { otherServer, type ServerName } from '../../base/index.ts';
import type { PairSecrets } from '../../io/tls-port/index.ts';
import {
  counterpartOf,
  isShared,
  profileKeys,
  type Leaf,
  type LeavesByKey,
  type ProfileChange,
} from '../../profile/index.ts';
import type { Origin } from './apply-draft.ts';
import { applyError } from './apply-errors.ts';
import type { KeyHistory } from './settings-history.ts';

/** One key on one server. The texts are digests. */
export type KeyState = Readonly<{
  file: string;
  applied: string;
  history: KeyHistory;
  /** Also true if only a value that may differ between the servers was edited. */
  isEdited: boolean;
  /** The file leaves the key out, and this release has changed its default. */
  hasNewDefault?: boolean;
  origin?: Origin | undefined;
  /** The values in the file. Absent for a secret that the other server does not need. */
  leaves?: readonly Leaf[] | undefined;
}>;

export type SecretsState = Readonly<{ running: PairSecrets; file: PairSecrets }>;

export type Inspection = Readonly<{
  file: string;
  hash: string;
  keys: Readonly<Record<string, KeyState>>;
  /** The keys that mean something else to the other server's release. Each server keeps its own values. */
  unshared?: readonly string[];
  /** Absent if the other server has the last release. */
  secrets?: SecretsState | undefined;
}>;

/** A change for the copy of the other server's profile. With `former`, it is made only if the copy has one of these digests. */
export type CopyChange = Readonly<{ key: string; leaves: readonly Leaf[]; former?: readonly string[] }>;

/** One server's part. `keys`: those to apply from its file, after it has written `edits` and `values` there. */
export type ApplyPart = Readonly<{
  hash: string;
  keys: readonly string[];
  /** Values as an operator has typed them. */
  edits?: readonly ProfileChange[];
  values: LeavesByKey;
  copy: readonly CopyChange[];
}>;

export type ApplyPlan = Readonly<{ own: ApplyPart; other: ApplyPart | null; warnings: readonly string[] }>;

/** With different values, the servers would not form a pair, or would use two locks. */
const PAIR_KEYS: readonly string[] = ['pair.name', 'lock.kind', 'lock.at', 'lock.file'];

/** These change in steps, which secret-steps.ts plans. */
export const SECRET_KEYS: readonly string[] = ['pair.secret', 'pair.otherSecret'];

/** Each server has its own interfaces and paths there, so the other one does not get the values. */
const NEEDED_ON_BOTH: readonly string[] = ['addresses', 'repositories'];

/** Returns the keys that both running servers must have alike. */
export const sharedKeys = (): ReturnType<typeof profileKeys> =>
  profileKeys().filter(
    ({ key, option }) => isShared(option) && ![...PAIR_KEYS, ...SECRET_KEYS].includes(key),
  );

type Side = Readonly<{ found: Inspection; keys: Set<string>; values: Record<string, readonly Leaf[]> }>;

/** `theirs`: null if the other server takes no part. Throws `SaveError` if the operator must decide. */
export function planApply(
  me: ServerName,
  mine: Inspection,
  theirs: Inspection | null,
  overwrites: boolean,
): ApplyPlan {
  const edited = Object.keys(mine.keys).filter(
    (key) => mine.keys[key]?.isEdited === true && !SECRET_KEYS.includes(key),
  );
  const fixed = edited.filter((key) => PAIR_KEYS.includes(key));
  if (fixed.length > 0) throw applyError('LS_APPLY_STOP_BOTH', fixed.join(', '));
  const own: Side = { found: mine, keys: new Set(edited), values: {} };
  if (theirs === null) return { own: partOf(own, null), other: null, warnings: [] };
  const other: Side = { found: theirs, keys: new Set(), values: {} };
  const warnings = planSharedKeys(me, own, other, overwrites);
  for (const key of edited) {
    const [here, there] = [mine.keys[key], theirs.keys[key]];
    if (there?.isEdited === true && there.file === here?.file && there.file !== there.applied)
      other.keys.add(key);
    // A server may listen on all addresses, and the other one can't connect to that.
    const counterpart = key.endsWith('.host') ? null : counterpartOf(key);
    if (counterpart !== null && counterpart in theirs.keys)
      give(
        other,
        counterpart,
        here?.leaves?.map(({ value }) => ({ path: counterpart.split('.'), value })),
      );
  }
  planMail(own, other);
  planMail(other, own);
  planLdapFiles(own, other);
  planLdapFiles(other, own);
  const missing = NEEDED_ON_BOTH.filter((key) => own.keys.has(key)).flatMap((key) =>
    entriesOf(mine, key).filter((entry) => !entriesOf(theirs, key).includes(entry)),
  );
  if (missing.length > 0)
    warnings.push(
      `The ${otherServer(me)} would take over without ${missing.join(', ')}. Edit its profile too, and run lockstep apply there.`,
    );
  const left = Object.keys(theirs.keys).filter(
    (key) =>
      theirs.keys[key]?.isEdited &&
      !other.keys.has(key) &&
      !(SECRET_KEYS.includes(key) && mine.keys[key]?.isEdited),
  );
  if (left.length > 0)
    warnings.push(
      `The profile of the ${otherServer(me)} has its own edits of ${left.join(', ')}. To apply them, run lockstep apply on the ${otherServer(me)}.`,
    );
  return { own: partOf(own, other), other: partOf(other, own), warnings };
}

/** Returns the named entries of a section in a server's file, for example `addresses.site`. */
const entriesOf = ({ keys }: Inspection, key: string): string[] => [
  ...new Set(keys[key]?.leaves?.map(({ path }) => path.slice(0, 2).join('.'))),
];

/** Returns warnings. */
function planSharedKeys(me: ServerName, own: Side, other: Side, overwrites: boolean): string[] {
  const warnings: string[] = [];
  const conflicts: Record<Conflict, string[]> = { edited: [], unknown: [] };
  for (const { key } of sharedKeys()) {
    const [mine, theirs] = [own.found.keys[key], other.found.keys[key]];
    if (own.found.unshared?.includes(key) === true) {
      if (own.keys.has(key))
        warnings.push(
          `${key} changes only on the ${me}, because the release of the ${otherServer(me)} has other defaults. Make the same change in its profile, and run lockstep apply there.`,
        );
      continue;
    }
    // The other server's release may not know the key.
    if (mine === undefined || theirs === undefined) continue;
    const step = stepFor(mine, theirs, overwrites);
    if (step === 'give') give(other, key, mine.leaves);
    else if (step === 'take') give(own, key, theirs.leaves);
    else if (step === 'confirm') other.keys.add(key);
    else if (step === 'set' || step === 'enterprise') warnings.push(ORIGIN_WARNINGS[step](key));
    else if (step !== 'none') conflicts[step].push(key);
  }
  for (const kind of ['edited', 'unknown'] as const)
    if (conflicts[kind].length > 0)
      throw applyError('LS_APPLY_CONFLICT', me, otherServer(me), conflicts[kind].join(', '), CONFLICTS[kind]);
  return warnings;
}

const CONFLICTS = {
  edited: 'they were edited there and not applied',
  unknown: 'it is unknown which are newer. A machine that was restored has the older ones',
} as const;
type Conflict = keyof typeof CONFLICTS;

const ORIGIN_WARNINGS: Readonly<Record<Origin, (key: string) => string>> = {
  set: (key) => `${key} stays different, because a server was started with --set for it. Restart it without.`,
  enterprise: (key) =>
    `${key} stays different, because it comes from the enterprise server. Restart the server that has not loaded the change.`,
};

/** `confirm`: the other server's file has the value already, and that server applies it. */
function stepFor(
  mine: KeyState,
  theirs: KeyState,
  overwrites: boolean,
): 'none' | 'confirm' | 'give' | 'take' | Conflict | Origin {
  const isTheirsEdited = theirs.file !== theirs.applied;
  if (mine.file === theirs.file) return isTheirsEdited ? 'confirm' : 'none';
  const runAlike = mine.applied === theirs.applied;
  // In a file, such a value would outlast its origin.
  const origin = mine.origin ?? theirs.origin;
  if (origin !== undefined && !runAlike) return origin;
  if (overwrites) return 'give';
  if (isTheirsEdited) return runAlike && mine.file === mine.applied ? 'none' : 'edited';
  if (runAlike || isNewer(mine, theirs)) return 'give';
  return isNewer(theirs, mine) && mine.file === mine.applied ? 'take' : 'unknown';
}

/**
 * Returns true if the value of `one` has replaced that of `other`. A server that comes back with a value that the pair
 * had earlier may have been edited, or restored. So that value counts only if an operator has applied it.
 */
function isNewer(one: KeyState, other: KeyState): boolean {
  const [own, theirs] = [one.history.agreed, other.history.agreed];
  // An upgrade is no edit, so a value that an operator has written stays.
  const isUpgraded = (state: KeyState): boolean =>
    state.hasNewDefault === true && state.history.chosen !== state.applied;
  if (isUpgraded(one) || isUpgraded(other)) return isUpgraded(other);
  const isOtherUnchanged = (theirs.at(-1) ?? other.applied) === other.applied;
  const isReturn = theirs.includes(one.applied) && one.history.chosen !== one.applied;
  return isOtherUnchanged && own.includes(other.applied) && !isReturn;
}

/** Each server has its own mail server. One that has none gets the other's, because a trigger may need it. */
function planMail(from: Side, to: Side): void {
  const hasMail = (side: Side): boolean => hasValue(side, 'mail.host');
  if (!hasMail(from) || hasMail(to) || !(from.keys.has('mail.host') || 'triggers' in to.values)) return;
  for (const [key, { file, leaves }] of Object.entries(from.found.keys))
    if (key.startsWith('mail.') && (to.found.keys[key]?.file ?? file) !== file) give(to, key, leaves);
}

/** The paths may differ between the servers, but the other keys of `ldap` work only together with them. */
function planLdapFiles(from: Side, to: Side): void {
  const getsSettings = to.keys.has('ldap.servers') || to.keys.has('ldap.bindDn');
  for (const key of ['ldap.caFile', 'ldap.passwordFile']) {
    const there = to.found.keys[key];
    if (there === undefined || !(getsSettings || from.keys.has(key))) continue;
    if (there.isEdited) to.keys.add(key);
    else if (hasValue(from, key) ? !hasValue(to, key) : from.keys.has(key))
      give(to, key, from.found.keys[key]?.leaves);
  }
}

/** Returns false for an empty text or list in the file. */
const hasValue = ({ found }: Side, key: string): boolean =>
  String(found.keys[key]?.leaves?.[0]?.value) !== '';

function give(to: Side, key: string, leaves: readonly Leaf[] | undefined): void {
  if (leaves === undefined) return;
  to.keys.add(key);
  to.values[key] = leaves;
}

const partOf = (side: Side, other: Side | null): ApplyPart => ({
  hash: side.found.hash,
  keys: [...side.keys],
  values: side.values,
  copy: other === null ? [] : copyChanges(side, other),
});

/** Returns what changes in the profile of `other`, for its copy on the machine of `side`. */
const copyChanges = (side: Side, other: Side): CopyChange[] =>
  Object.entries(other.found.keys).flatMap(([key, state]) => {
    // The copy is read by the release of `side`.
    if (!(key in side.found.keys) || [side, other].some(({ found }) => found.unshared?.includes(key)))
      return [];
    // If this server catches up with a value, its machine has also missed that change of the copy.
    const own = side.keys.has(key) ? side.found.keys[key] : undefined;
    const missed = key in side.values || own?.file === state.file ? own : undefined;
    const leaves = other.values[key] ?? state.leaves;
    if (leaves === undefined || state.origin !== undefined || (!other.keys.has(key) && missed === undefined))
      return [];
    return [{ key, leaves, former: [state.file, state.applied, ...(missed ? [missed.applied] : [])] }];
  });
