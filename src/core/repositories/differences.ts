/** Finds the differences between a directory and a manifest. */
import { foldersIn, isFolder, NO_CONTENT, type FileList, type Row } from './file-list.ts';
import type { Steps } from './steps.ts';

/** What a scan of the directory finds out about a file without reading it. */
export type Seen = Readonly<{
  /** Size, time and place on the disk. If these are the same, so is the content. */
  print: string;
  size: number;
  /** See `Row`. */
  rights: string;
}>;

/** The result of one scan of the whole directory. */
export type Sight = Readonly<{
  files: ReadonlyMap<string, Seen>;
  /** The permissions of directories that contain files, by the paths of their entries. */
  folders: ReadonlyMap<string, string>;
  /** The permissions that a directory gets here if the program creates it without specifying any. */
  plainRights: string;
  /** Directories that can't be read. Their content is unknown, so it counts as unchanged. */
  unread: readonly string[];
  /** Files that can't be copied, with the reason. */
  leftOut: ReadonlyMap<string, string>;
  /** The target of each link, by path. */
  links: ReadonlyMap<string, string>;
}>;

export type Difference = Readonly<{
  path: string;
  /** The file in the list; null if it is not listed. */
  row: Row | null;
  /** The file in the directory; null if there is none. */
  seen: Seen | null;
  /** The content of the file in the directory; null if there is no file or it has not been read yet. */
  hash: string | null;
}>;

/**
 * Returns the differences. `hashOf`: returns the hash for a fingerprint, if a file with it has been read. A file
 * that has not been read counts as different.
 */
export function* differences(
  list: FileList,
  sight: Sight,
  hashOf: (print: string) => string | undefined,
): Steps<Difference[]> {
  const found: Difference[] = [];
  for (const [path, seen] of sight.files) {
    yield;
    const row = list.get(path) ?? null;
    const hash = hashOf(seen.print) ?? null;
    if (row === null || hash !== row.hash || seen.rights !== row.rights)
      found.push({ path, row, seen, hash });
  }
  let listed: ReadonlySet<string> | null = null;
  for (const [path, rights] of sight.folders) {
    yield;
    const row = list.get(path) ?? null;
    // An earlier release created the directories of its copies with these permissions, so they were not set
    // deliberately. Those on the other server may be stricter.
    if (row === null && rights === sight.plainRights && (listed ??= yield* foldersIn(list)).has(path))
      continue;
    if (row?.rights !== rights && !sight.leftOut.has(path))
      found.push({ path, row, seen: { print: '', size: 0, rights }, hash: NO_CONTENT });
  }
  const isUnknown = (path: string): boolean =>
    sight.leftOut.has(path) || sight.unread.some((folder) => folder === '' || path.startsWith(`${folder}/`));
  for (const [path, row] of list) {
    yield;
    if (!sight.files.has(path) && !sight.folders.has(path) && !isUnknown(path))
      found.push({ path, row, seen: null, hash: null });
  }
  return found;
}

/**
 * Returns false for a directory that is not in the list. Lists of earlier releases have no directories, and
 * those with unlisted files are removed with these files.
 */
export const isOfList = ({ path, row }: Difference): boolean => row !== null || !isFolder(path);

/** For a difference whose file has been read. */
export const isSame = ({ row, seen, hash }: Difference): boolean =>
  row !== null && seen !== null && hash === row.hash && seen.rights === row.rights;
