/**
 * Plans an installation: the moves that make a directory match a manifest. Nothing is deleted: removed files are
 * set aside.
 */
import { isSame, type Difference } from './differences.ts';
import { isFolder, type FileList, type Row } from './file-list.ts';
import { entriesOf, entryOf } from './publication.ts';
import type { SyncKind } from './repository-options.ts';
import type { Steps } from './steps.ts';

/**
 * `known`: an earlier list contained it, so the other server had it too. `foreign`: it was created or changed
 * on this server.
 */
export type Former = 'known' | 'foreign';

export type Move = Readonly<
  | { type: 'place'; row: Row; /** The file now at that path; null if none. */ former: Former | null }
  | { type: 'remove'; path: string; former: Former }
>;

export type Installation = Readonly<{
  sync: SyncKind;
  list: FileList;
  /** The lists that the directory last matched; empty if it never matched any. */
  bases: readonly FileList[];
  /** Differences between the directory and `list`. All these files have been read. */
  changes: readonly Difference[];
  /** For partial synchronisation: entries whose installation has already started. */
  begun: readonly string[];
}>;

export const pathOf = (move: Move): string => (move.type === 'place' ? move.row.path : move.path);

/**
 * Returns the steps in the order of execution. Removals come first, because they may be in the way of new
 * files.
 */
export function* movesFor(installation: Installation): Steps<Move[]> {
  const { sync, bases, changes } = installation;
  const isWanted = sync === 'full' ? () => true : yield* wantedEntries(installation);
  const former = ({ path, hash }: Difference): Former =>
    bases.some((base) => base.get(path)?.hash === hash) ? 'known' : 'foreign';
  const [removals, folders, moves]: [Move[], Move[], Move[]] = [[], [], []];
  for (const change of changes) {
    yield;
    const { path, row, seen } = change;
    if (isSame(change) || !isWanted(entryOf(path))) continue;
    if (isFolder(path)) {
      // A directory is removed with its last file.
      if (row !== null) folders.push({ type: 'place', row, former: null });
      continue;
    }
    if (row !== null) moves.push({ type: 'place', row, former: seen === null ? null : former(change) });
    else if (sync === 'full') removals.push({ type: 'remove', path, former: former(change) });
  }
  // A directory gets its permissions before its files, so that no other user can read them in between.
  folders.sort((a, b) => (pathOf(a) < pathOf(b) ? -1 : 1));
  return removals.concat(folders, moves);
}

/**
 * Selects the entries that this server never had: no list that it matched contains them, and no file of that
 * name exists.
 */
function* wantedEntries({
  sync,
  bases,
  changes,
  list,
  begun,
}: Installation): Steps<(entry: string) => boolean> {
  if (sync === 'none') return () => false;
  const had = new Set<string>();
  for (const base of bases) for (const entry of yield* entriesOf(base)) had.add(entry);
  const [missing, there] = [new Map<string, number>(), new Set<string>()];
  for (const { path, seen } of changes) {
    yield;
    if (seen === null) missing.set(entryOf(path), (missing.get(entryOf(path)) ?? 0) + 1);
    else there.add(entryOf(path));
  }
  const rows = new Map<string, number>();
  for (const path of list.keys()) {
    yield;
    rows.set(entryOf(path), (rows.get(entryOf(path)) ?? 0) + 1);
  }
  return (entry) =>
    begun.includes(entry) || (!had.has(entry) && !there.has(entry) && missing.get(entry) === rows.get(entry));
}
