/**
 * Changes the profiles of both servers together. Values that must match are written to both, first on the standby.
 * If the active server can't save them, the standby rolls its change back. Then both take them into effect, in the same
 * order.
 */
import { errorText, otherServer, type ServerName } from '../../base/index.ts';
import {
  counterpartOf,
  isLivePath,
  pairMismatches,
  optionAt,
  profileErrors,
  isTriggerKey,
  type ProfileChange,
  type ProfileDraft,
  type ProfileIssue,
} from '../../profile/index.ts';
import type { ReplacedValue } from './profile-file.ts';
import { saveErrorFor } from './save-error.ts';

/** `on`: the server to change. For a value that both share, it can be either. */
export type PairChange = ProfileChange & Readonly<{ on: ServerName }>;
type DraftResult = Pick<ProfileDraft, 'hash' | 'faults' | 'former' | 'sayings'> &
  Readonly<{
    /** True for a running server. */
    canActivate?: boolean | undefined;
  }>;

/** The profile of one server: here, or through its admin port. */
export type ProfileEditor = Readonly<{
  draft: (changes: readonly ProfileChange[]) => Promise<DraftResult>;
  /** Rejects if the file is no longer the one with this hash, and then changes nothing. */
  save: (hash: string, changes: readonly ProfileChange[]) => Promise<unknown>;
  /** Restores the text with this hash. */
  takeBack: (hash: string) => Promise<unknown>;
  /**
   * Applies the other server's changes to the copy of its profile on this machine. Returns the keys that had a
   * different value there.
   */
  copy: (changes: readonly ReplacedValue[]) => Promise<readonly string[]>;
  /** Takes the saved values into effect, if they need no restart. Absent without a running server. */
  activate?: () => Promise<unknown>;
}>;

export type SaveRequest = Readonly<{
  changes: readonly PairChange[];
  /** Hashes of the files as the operator read them. */
  hashes: Readonly<Partial<Record<ServerName, string | undefined>>>;
  /** Only checks the changes. */
  isTrial: boolean;
}>;

type ServerIssue = Readonly<{ on: ServerName; fault: ProfileIssue }>;
export type SaveResult =
  | Readonly<{ kind: 'done'; faults: readonly ServerIssue[]; notes: readonly string[]; isApplied?: true }>
  | Readonly<{ kind: 'refused'; code: string; why: string; present?: readonly PairChange[] }>;

type ServerDraft = Readonly<{
  on: ServerName;
  editor: ProfileEditor;
  changes: readonly ProfileChange[];
  found: DraftResult;
}>;

/** `active`: the server that accepts clients, as far as is known. */
export async function savePair(
  editors: Readonly<Record<ServerName, ProfileEditor>>,
  active: ServerName,
  { changes, hashes, isTrial }: SaveRequest,
): Promise<SaveResult> {
  const drafts: ServerDraft[] = [];
  for (const on of [otherServer(active), active]) {
    const own = changes.flatMap((change) => changeOn(on, change));
    try {
      drafts.push({ on, editor: editors[on], changes: own, found: await editors[on].draft(own) });
    } catch (error) {
      // The other settings can be saved without this server.
      if (own.length > 0) return missing(on, own, error);
    }
  }
  const faults = [
    ...drafts.flatMap(({ on, found }) => found.faults.map((fault) => ({ on, fault }))),
    ...mismatchesIn(drafts),
  ];
  if (isTrial) return { kind: 'done', faults, notes: [] };
  const touched = drafts.filter((draft) => draft.changes.length > 0);
  // A key that can't be changed is refused, whatever its present value is.
  const isFixed = faults.some(({ fault }) => fault.code === 'LS_PROFILE_FIXED');
  if (!isFixed && touched.some(({ on, found }) => found.hash !== hashes[on]))
    return conflict(touched, changes);
  const saveError = saveErrorFor(faults.map(({ fault }) => fault));
  if (saveError !== null) return refusalFromError(saveError);
  const failure = await saveAll(touched);
  if (failure !== null) {
    const isConflict = refusalFromError(failure).code === 'LS_PROFILE_CHANGED';
    return isConflict ? conflict(touched, changes) : refusalFromError(failure);
  }
  // Otherwise one server would run with the new values, and the other one with the old.
  const canActivate = touched.every(({ found }) => found.canActivate === true);
  const failures = canActivate ? await activateAll(touched) : [];
  const isApplied =
    canActivate && failures.length === 0 && changes.every(({ key }) => isLivePath(key.split('.')));
  const notes = [...failures, ...(await copyAll(touched, editors))];
  return { kind: 'done', faults, notes, ...(isApplied ? { isApplied } : {}) };
}

/** Returns notes about servers that did not confirm it. */
async function activateAll(drafts: readonly ServerDraft[]): Promise<string[]> {
  const notes: string[] = [];
  for (const { on, editor } of drafts)
    await editor.activate?.().catch((error: unknown) => {
      notes.push(
        `The ${on} has saved the values, but may not use them yet (${errorText(error)}). Run lockstep apply there.`,
      );
    });
  return notes;
}

/** Returns what a change means for one server's profile. */
function changeOn(server: ServerName, { on, key, value }: PairChange): ProfileChange[] {
  if (on === server || isTriggerKey(key) || optionAt(key)?.relation === 'same') return [{ key, value }];
  const there = counterpartOf(key);
  return there === null ? [] : [{ key: there, value }];
}

/** Saves the profiles one after the other. If one fails, returns the reason, and no profile is changed. */
async function saveAll(drafts: readonly ServerDraft[]): Promise<unknown> {
  for (const [n, { editor, changes, found }] of drafts.entries()) {
    try {
      await editor.save(found.hash, changes);
    } catch (error) {
      // It is unknown whether a server that has stopped responding has saved.
      for (const one of drafts.slice(0, n + 1).reverse())
        await one.editor.takeBack(one.found.hash).catch(() => undefined);
      return error;
    }
  }
  return null;
}

/** Both machines have the profiles of both servers. Returns notes about copies that now differ. */
async function copyAll(
  drafts: readonly ServerDraft[],
  editors: Readonly<Record<ServerName, ProfileEditor>>,
): Promise<string[]> {
  const notes: string[] = [];
  for (const { on, changes, found } of drafts) {
    const there = otherServer(on);
    const replaced = changes.map((change, n) => ({ ...change, former: found.former[n]?.value ?? '' }));
    const different = await editors[there].copy(replaced).catch(() => null);
    if (different === null)
      notes.push(
        `The ${there} did not confirm that it has changed its copy of the ${on}'s profile. If the servers run on two machines, copy the file there.`,
      );
    else if (different.length > 0)
      notes.push(
        `The copy of the ${on}'s profile on the machine of the ${there} has other values for ${different.join(', ')}. Copy the file there.`,
      );
  }
  return notes;
}

/** Compares the two profiles, but only the keys that are being changed. */
function mismatchesIn(drafts: readonly ServerDraft[]): ServerIssue[] {
  return drafts.flatMap((draft) => {
    const other = drafts.find(({ on }) => on !== draft.on);
    if (other === undefined) return [];
    const touches = ({ changes }: ServerDraft, key: string): boolean =>
      changes.some((one) => one.key === key);
    return pairMismatches(draft.found.sayings, other.found.sayings)
      .filter(({ leaf, there }) => touches(draft, leaf.key) || touches(other, there.key))
      .map(({ leaf: { key }, there, mine, theirs }) => {
        const text = profileErrors.LS_PROFILE_PAIR({
          key,
          found: JSON.stringify(mine),
          wanted: JSON.stringify(theirs),
          other: `${there.key} of the ${other.on}`,
        });
        return {
          on: draft.on,
          fault: { where: `the profile of the ${draft.on}`, code: 'LS_PROFILE_PAIR', text, key },
        };
      });
  });
}

function missing(on: ServerName, changes: readonly ProfileChange[], error: unknown): SaveResult {
  const keys = changes.map(({ key }) => key).join(', ');
  const text = profileErrors.LS_PROFILE_BOTH(on, keys, refusalFromError(error).why);
  return { kind: 'refused', code: 'LS_PROFILE_BOTH', why: text };
}

/** Returns the current values after another operator has saved in the meantime. */
async function conflict(drafts: readonly ServerDraft[], changes: readonly PairChange[]): Promise<SaveResult> {
  const present: PairChange[] = [];
  for (const { on, editor, changes: own } of drafts) {
    const { former } = await editor.draft(own);
    present.push(
      ...former.filter(({ key }) => changes.some((one) => one.key === key)).map((one) => ({ ...one, on })),
    );
  }
  const where = drafts.map(({ on }) => `the profile of the ${on}`).join(' or ');
  return {
    kind: 'refused',
    code: 'LS_PROFILE_CHANGED',
    why: profileErrors.LS_PROFILE_CHANGED(where),
    present,
  };
}

/** Returns the code and message of an error that has a code. Rethrows all others. */
export function refusalFromError(error: unknown): Readonly<{ kind: 'refused'; code: string; why: string }> {
  const code: unknown = Reflect.get(Object(error), 'code');
  if (!(error instanceof Error) || typeof code !== 'string' || !code.startsWith('LS_')) throw error;
  return { kind: 'refused', code, why: error.message };
}
