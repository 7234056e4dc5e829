/**
 * Changes the profiles of both servers together. Values that must match are written to both, first on the standby.
 * If the active server can't save them, the standby rolls its change back.
 */
import { otherServer, type ServerName } from '../../core/pair/index.ts';
import {
  counterpartOf,
  misfits,
  optionAt,
  profileFaults,
  type Change,
  type Draft,
  type ProfileFault,
} from '../../profile/index.ts';
import type { Replaced } from './profile-file.ts';
import { wrongIn } from './unsaved.ts';

/** `on`: the server to change. For a value that both share, it can be either. */
export type PairChange = Change & Readonly<{ on: ServerName }>;
type Examined = Pick<Draft, 'hash' | 'faults' | 'former' | 'sayings'>;

/** The profile of one server: here, or through its admin port. */
export type ProfileSide = Readonly<{
  draft: (changes: readonly Change[]) => Promise<Examined>;
  /** Rejects if the file is no longer the one with this hash, and then changes nothing. */
  save: (hash: string, changes: readonly Change[]) => Promise<unknown>;
  /** Restores the text with this hash. */
  takeBack: (hash: string) => Promise<unknown>;
  /**
   * Applies the other server's changes to the copy of its profile on this machine. Returns the keys that had a
   * different value there.
   */
  copy: (changes: readonly Replaced[]) => Promise<readonly string[]>;
}>;

export type Wish = Readonly<{
  changes: readonly PairChange[];
  /** Hashes of the files as the operator read them. */
  hashes: Readonly<Partial<Record<ServerName, string | undefined>>>;
  /** Only checks the changes. */
  isTrial: boolean;
}>;

export type SidedFault = Readonly<{ on: ServerName; fault: ProfileFault }>;
export type Outcome =
  | Readonly<{ kind: 'done'; faults: readonly SidedFault[]; notes: readonly string[] }>
  | Readonly<{ kind: 'refused'; code: string; why: string; present?: readonly PairChange[] }>;

type Part = Readonly<{ on: ServerName; side: ProfileSide; changes: readonly Change[]; found: Examined }>;

/** `active`: the server that accepts clients, as far as is known. */
export async function savePair(
  sides: Readonly<Record<ServerName, ProfileSide>>,
  active: ServerName,
  { changes, hashes, isTrial }: Wish,
): Promise<Outcome> {
  const parts: Part[] = [];
  for (const on of [otherServer(active), active]) {
    const own = changes.flatMap((change) => changeOn(on, change));
    try {
      parts.push({ on, side: sides[on], changes: own, found: await sides[on].draft(own) });
    } catch (error) {
      // The other settings can be saved without this server.
      if (own.length > 0) return missing(on, own, error);
    }
  }
  const faults = [
    ...parts.flatMap(({ on, found }) => found.faults.map((fault) => ({ on, fault }))),
    ...misfitsIn(parts),
  ];
  if (isTrial) return { kind: 'done', faults, notes: [] };
  const touched = parts.filter((part) => part.changes.length > 0);
  // A conflict shows the present values, and an older release includes those that can't be changed.
  const isFixed = faults.some(({ fault }) => fault.code === 'LS_PROFILE_FIXED');
  if (!isFixed && touched.some(({ on, found }) => found.hash !== hashes[on]))
    return conflict(touched, changes);
  const wrong = wrongIn(faults.map(({ fault }) => fault));
  if (wrong !== null) return refusalOf(wrong);
  const failure = await saveAll(touched);
  if (failure !== null) {
    const isConflict = refusalOf(failure).code === 'LS_PROFILE_CHANGED';
    return isConflict ? conflict(touched, changes) : refusalOf(failure);
  }
  return { kind: 'done', faults, notes: await copyAll(touched, sides) };
}

/** Returns what a change means for one server's profile. */
function changeOn(server: ServerName, { on, key, value }: PairChange): Change[] {
  if (on === server || optionAt(key)?.relation === 'same') return [{ key, value }];
  const there = counterpartOf(key);
  return there === null ? [] : [{ key: there, value }];
}

/** Saves the profiles one after the other. If one fails, returns the reason, and no profile is changed. */
async function saveAll(parts: readonly Part[]): Promise<unknown> {
  for (const [n, { side, changes, found }] of parts.entries()) {
    try {
      await side.save(found.hash, changes);
    } catch (error) {
      // It is unknown whether a server that has stopped responding has saved.
      for (const one of parts.slice(0, n + 1).reverse())
        await one.side.takeBack(one.found.hash).catch(() => undefined);
      return error;
    }
  }
  return null;
}

/** Both machines have the profiles of both servers. Returns notes about copies that now differ. */
async function copyAll(
  parts: readonly Part[],
  sides: Readonly<Record<ServerName, ProfileSide>>,
): Promise<string[]> {
  const notes: string[] = [];
  for (const { on, changes, found } of parts) {
    const there = otherServer(on);
    const replaced = changes.map((change, n) => ({ ...change, former: found.former[n]?.value ?? '' }));
    const different = await sides[there].copy(replaced).catch(() => null);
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
function misfitsIn(parts: readonly Part[]): SidedFault[] {
  return parts.flatMap((part) => {
    const other = parts.find(({ on }) => on !== part.on);
    if (other === undefined) return [];
    const touches = ({ changes }: Part, key: string): boolean => changes.some((one) => one.key === key);
    return misfits(part.found.sayings, other.found.sayings)
      .filter(({ leaf, there }) => touches(part, leaf.key) || touches(other, there.key))
      .map(({ leaf: { key }, there, mine, theirs }) => {
        const text = profileFaults.LS_PROFILE_PAIR({
          key,
          found: JSON.stringify(mine),
          wanted: JSON.stringify(theirs),
          other: `${there.key} of the ${other.on}`,
        });
        return {
          on: part.on,
          fault: { where: `the profile of the ${part.on}`, code: 'LS_PROFILE_PAIR', text, key },
        };
      });
  });
}

function missing(on: ServerName, changes: readonly Change[], error: unknown): Outcome {
  const keys = changes.map(({ key }) => key).join(', ');
  const text = profileFaults.LS_PROFILE_BOTH(on, keys, refusalOf(error).why);
  return { kind: 'refused', code: 'LS_PROFILE_BOTH', why: text };
}

/** Returns the current values after another operator has saved in the meantime. */
async function conflict(parts: readonly Part[], changes: readonly PairChange[]): Promise<Outcome> {
  const present: PairChange[] = [];
  for (const { on, side, changes: own } of parts) {
    const { former } = await side.draft(own);
    present.push(
      ...former.filter(({ key }) => changes.some((one) => one.key === key)).map((one) => ({ ...one, on })),
    );
  }
  const where = parts.map(({ on }) => `the profile of the ${on}`).join(' or ');
  return {
    kind: 'refused',
    code: 'LS_PROFILE_CHANGED',
    why: profileFaults.LS_PROFILE_CHANGED(where),
    present,
  };
}

/** Returns the code and message of an error that has a code. Rethrows all others. */
export function refusalOf(error: unknown): Readonly<{ kind: 'refused'; code: string; why: string }> {
  const code: unknown = Reflect.get(Object(error), 'code');
  if (!(error instanceof Error) || typeof code !== 'string' || !code.startsWith('LS_')) throw error;
  return { kind: 'refused', code, why: error.message };
}
