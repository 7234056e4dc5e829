/** Determines the next generation to publish: the active server's manifest after changes in its directory. */
import type { Difference } from './differences.ts';
import { foldersIn, isFolder, type FileList, type Row } from './file-list.ts';
import type { SyncKind } from './repository-options.ts';
import type { Steps } from './steps.ts';

/** The application, package or file at the top of the directory to which a path belongs. */
export const entryOf = (path: string): string => path.split('/', 1)[0] ?? path;

/** Returns null if there is nothing new to publish. All changed files have been read. */
export function* nextList(
  sync: SyncKind,
  list: FileList,
  changes: readonly Difference[],
): Steps<FileList | null> {
  if (sync === 'none' || changes.length === 0) return null;
  const known = sync === 'full' ? null : yield* entriesOf(list);
  const told = changes.filter(({ path }) => known?.has(entryOf(path)) !== true);
  if (told.length === 0) return null;
  const next = new Map<string, Row>();
  for (const [path, row] of list) {
    yield;
    next.set(path, row);
  }
  for (const { path, seen, hash } of told) {
    yield;
    if (seen === null || hash === null) next.delete(path);
    else next.set(path, { path, hash, size: seen.size, rights: seen.rights });
  }
  yield* dropEmptyFolders(next);
  return told.some(({ path }) => !isAlike(next.get(path), list.get(path))) ? next : null;
}

const isAlike = (a: Row | undefined, b: Row | undefined): boolean =>
  a?.hash === b?.hash && a?.rights === b?.rights;

/** Removes directories whose files are still changing and therefore not in the list yet. */
function* dropEmptyFolders(list: Map<string, Row>): Steps<void> {
  const needed = yield* foldersIn(list);
  for (const path of list.keys()) {
    yield;
    if (isFolder(path) && !needed.has(path)) list.delete(path);
  }
}

export function* entriesOf(list: FileList): Steps<Set<string>> {
  const entries = new Set<string>();
  for (const path of list.keys()) {
    yield;
    entries.add(entryOf(path));
  }
  return entries;
}
