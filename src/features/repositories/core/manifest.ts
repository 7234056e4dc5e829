/**
 * The manifest of a generation: a list of every file in the directory at that time, with the hash of its content.
 * A directory that equals the list is complete. The text form has one line for each file, so that a long list can
 * be read piece by piece.
 */
import type { SlicedWork } from '../../../base/index.ts';

/**
 * A directory has its own entry, whose path ends with a slash; the top is `/`. Only directories that contain
 * files have one. In the text form, their permissions follow the first file in them.
 */
export const isDirectoryPath = (path: string): boolean => path.endsWith('/');
/** Used in place of a directory's hash. */
export const NO_CONTENT = '';

/** Used in place of permissions for a symbolic link, whose content is its target. */
export const LINK = 'link';

export type ManifestEntry = Readonly<{
  /** Relative to the top of the directory, with parts separated by `/`. */
  path: string;
  /** SHA-256 of the content, in hexadecimal. */
  hash: string;
  size: number;
  /** Permissions as in `chmod` (`644`), or `link`. */
  rights: string;
}>;
export type Manifest = ReadonlyMap<string, ManifestEntry>;

export const EMPTY_MANIFEST: Manifest = new Map();

/** A directory at the top of every repository that belongs to the program itself. */
export const OWN_DIRECTORY = '.lockstep';
const PATH_BYTES_MAX = 1_024;

/** Returns why no file of this name can be copied; null if it can. */
export function whyInvalidPath(path: string): string | null {
  // One UTF-16 unit takes at most three bytes in UTF-8.
  if (path.length * 3 > PATH_BYTES_MAX && bytesIn(path) > PATH_BYTES_MAX)
    return `its path is longer than ${PATH_BYTES_MAX} bytes`;
  if (path.includes('\uFFFD')) return 'its name is not UTF-8';
  const parts = path.split('/');
  if (
    parts[0] === OWN_DIRECTORY ||
    path.includes('\u0000') ||
    parts.some((part) => ['', '.', '..'].includes(part))
  )
    return "files in a repository can't have this name";
  return null;
}

/** Length in UTF-8. */
function bytesIn(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return bytes;
}

export const isValidPermissions = (text: string): boolean => text === LINK || /^[0-7]{1,3}$/.test(text);

/** Returns the directories that contain a file, starting with the top. */
export function* parentDirectoriesOf(path: string): Generator<string> {
  yield '/';
  for (let end = path.indexOf('/'); end !== -1; end = path.indexOf('/', end + 1))
    yield path.slice(0, end + 1);
}

/** Returns the directories that contain files of the list, directly or further below. */
export function* directoriesIn(list: Manifest): SlicedWork<ReadonlySet<string>> {
  const found = new Set<string>();
  for (const path of list.keys()) {
    yield;
    if (!isDirectoryPath(path)) for (const directory of parentDirectoriesOf(path)) found.add(directory);
  }
  return found;
}

/**
 * `directories`: permissions of the directories that contain the file, if no earlier line has given them. Empty
 * if the list has none.
 */
export const manifestLine = (
  { path, hash, size, rights }: ManifestEntry,
  directories: readonly string[] = [],
): string =>
  JSON.stringify([
    path,
    hash,
    size,
    rights,
    ...(directories.some((rights) => rights !== '') ? [directories.join('/')] : []),
  ]);

/**
 * Returns a file, preceded by the directories in its line. Throws if the line is invalid or names a file that
 * must not be written.
 */
export function parseManifestLine(line: string): ManifestEntry[] {
  const found: unknown = JSON.parse(line);
  const [path, hash, size, rights, directories] = Array.isArray(found) ? (found as readonly unknown[]) : [];
  const isRow =
    typeof path === 'string' &&
    typeof hash === 'string' &&
    /^[0-9a-f]{64}$/.test(hash) &&
    typeof size === 'number' &&
    typeof rights === 'string' &&
    isValidPermissions(rights);
  const why = isRow ? whyInvalidPath(path) : 'it has another format';
  if (!isRow || why !== null) throw new Error(`the list has an invalid line: ${why ?? ''}`);
  const file = { path, hash, size, rights };
  if (typeof directories !== 'string') return [file];
  const permissions = directories
    .split('/')
    .map((one) => (one !== LINK && isValidPermissions(one) ? one : ''));
  const rows = Array.from(parentDirectoriesOf(path), (directory, at) => ({
    path: directory,
    hash: NO_CONTENT,
    size: 0,
    rights: permissions[at] ?? '',
  }));
  return [...rows.filter((row) => row.rights !== ''), file];
}

/** Total size of the files in a list. */
export function manifestBytes(list: Manifest): number {
  let bytes = 0;
  for (const { size } of list.values()) bytes += size;
  return bytes;
}

/** Number of files in a list. */
export function manifestFileCount(list: Manifest): number {
  let files = 0;
  for (const path of list.keys()) if (!isDirectoryPath(path)) files += 1;
  return files;
}
