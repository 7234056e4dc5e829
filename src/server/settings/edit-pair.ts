/**
 * Changes settings to values that were typed, in the web console or for `lockstep profiles set`. Each server drafts them
 * into its own file, and refuses keys that only an editor may change. Other edits of the files stay unapplied.
 */
import type { ApiRefusal } from '../../admin/index.ts';
import { otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import {
  counterpartOf,
  pairMismatches,
  optionAt,
  profileErrors,
  isTriggerKey,
  type ProfileChange,
  type ProfileIssue,
} from '../../profile/index.ts';
import type { ApplyPart, CopyChange } from './apply-plan.ts';
import {
  check,
  commit,
  PeerMissingError,
  reportOf,
  type ApplySteps,
  type ApplyTicket,
  type ChangeReport,
  type PairRoles,
} from './apply-steps.ts';
import { refusalFromError, SaveError, saveErrorFor } from './save-error.ts';

/** `on`: the server to change. For a value that both share, it can be either. */
export type PairEdit = ProfileChange & Readonly<{ on: ServerName }>;

export type EditRequest = Readonly<{
  changes: readonly PairEdit[];
  /** Hashes of the files as the operator read them. */
  hashes: Readonly<Partial<Record<ServerName, string | undefined>>>;
  /** Only checks the changes. */
  isTrial?: boolean | undefined;
}>;

export type EditSteps = Omit<ApplySteps, 'inspect'>;
export type EditPair = PairRoles & Readonly<{ steps: Readonly<Record<ServerName, EditSteps>> }>;

type ServerIssue = Readonly<{ on: ServerName; fault: ProfileIssue }>;
type EditReport = Pick<ChangeReport, 'warnings' | 'effects' | 'notes' | 'outcomes'> &
  Readonly<{ kind: 'done'; faults: readonly ServerIssue[]; isApplied?: boolean }>;
export type EditResult = EditReport | (ApiRefusal & Readonly<{ present?: readonly PairEdit[] }>);

type ServerDraft = Awaited<ReturnType<EditSteps['draft']>> &
  Readonly<{ on: ServerName; edits: readonly ProfileChange[] }>;

export async function editPair(
  pair: EditPair,
  { changes, hashes, isTrial = false }: EditRequest,
  ticket: ApplyTicket,
): Promise<EditResult> {
  try {
    const drafts = (await Promise.all(SERVERS.map((on) => draftOn(pair, on, changes)))).flat();
    const faults = [
      ...drafts.flatMap(({ on, faults: own }) => own.map((fault) => ({ on, fault }))),
      ...mismatchesIn(drafts),
    ];
    const error = saveErrorFor(faults.map(({ fault }) => fault));
    if (isTrial && error !== null)
      return { kind: 'done', faults, warnings: [], effects: [], notes: [], outcomes: [] };
    const touched = drafts.filter(({ edits }) => edits.length > 0);
    // A key that can't be changed is refused, whatever its present value is.
    const isFixed = faults.some(({ fault }) => fault.code === 'LS_PROFILE_FIXED');
    if (!isTrial && !isFixed && touched.some(({ on, hash }) => hash !== hashes[on]))
      return conflict(touched, changes);
    if (error !== null) throw error;
    const members = drafts.map(({ on, hash, edits }) => ({
      server: on,
      steps: pair.steps[on],
      part: editPart(hash, edits, drafts.find((other) => other.on !== on)?.copy),
    }));
    const checked = await (isTrial ? check(pair, members) : commit(pair, members, ticket));
    const { warnings, effects, notes, outcomes } = reportOf(pair, checked);
    if (isTrial) return { kind: 'done', faults, warnings, effects, notes, outcomes: [] };
    const isApplied = outcomes.every(({ state }) => state !== 'restart');
    return { kind: 'done', faults, warnings, effects, notes, outcomes, isApplied };
  } catch (error) {
    const refusal = refusalFromError(error);
    return refusal.code === 'LS_APPLY_CHANGED' ? conflictRefusal('a profile') : refusal;
  }
}

export const editPart = (
  hash: string,
  edits: readonly ProfileChange[],
  copy: readonly CopyChange[] = [],
): ApplyPart => ({ hash, keys: edits.map(({ key }) => key), values: {}, edits, copy });

/** Returns what the changes mean for one server's profile. */
export const editsOn = (server: ServerName, changes: readonly PairEdit[]): ProfileChange[] =>
  changes.flatMap(({ on, key, value }) => {
    if (on === server || isTriggerKey(key) || optionAt(key)?.relation === 'same') return [{ key, value }];
    const there = counterpartOf(key);
    return there === null ? [] : [{ key: there, value }];
  });

/** Returns no draft if the server can't take part, and the changes don't concern it. */
async function draftOn(pair: EditPair, on: ServerName, changes: readonly PairEdit[]): Promise<ServerDraft[]> {
  const edits = editsOn(on, changes);
  try {
    return [{ on, edits, ...(await pair.steps[on].draft(edits)) }];
  } catch (error) {
    if (edits.length === 0) return [];
    const why =
      error instanceof PeerMissingError
        ? `it is not responding (${error.message})`
        : refusalFromError(error).why;
    const keys = edits.map(({ key }) => key).join(', ');
    throw new SaveError('LS_PROFILE_BOTH', profileErrors.LS_PROFILE_BOTH(on, keys, why));
  }
}

/** Compares the two profiles, but only the keys that are being changed. */
function mismatchesIn(drafts: readonly ServerDraft[]): ServerIssue[] {
  return drafts.flatMap((draft) => {
    const other = drafts.find(({ on }) => on === otherServer(draft.on));
    if (other === undefined) return [];
    const touches = ({ edits }: ServerDraft, key: string): boolean => edits.some((one) => one.key === key);
    return pairMismatches(draft.sayings, other.sayings)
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

/** Returns the current values after another operator has saved in the meantime. */
const conflict = (drafts: readonly ServerDraft[], changes: readonly PairEdit[]): EditResult => ({
  ...conflictRefusal(drafts.map(({ on }) => `the profile of the ${on}`).join(' or ')),
  present: drafts.flatMap(({ on, former }) =>
    former.filter(({ key }) => changes.some((one) => one.key === key)).map((one) => ({ ...one, on })),
  ),
});

const conflictRefusal = (where: string): ApiRefusal => ({
  kind: 'refused',
  code: 'LS_PROFILE_CHANGED',
  why: profileErrors.LS_PROFILE_CHANGED(where),
});
