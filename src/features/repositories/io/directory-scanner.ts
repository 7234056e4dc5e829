/**
 * Scans a directory and everything below it, some entries at a time, so that messages are handled in between.
 * If the system reports changes, a scan reads only the directories that have changed. A complete scan follows
 * from time to time, because the system does not report every change.
 */
import { join } from 'node:path';
import type { Clock } from '../../../base/index.ts';
import {
  LINK,
  OWN_DIRECTORY,
  whyInvalidLink,
  whyInvalidPath,
  type FileStat,
  type ScanResult,
} from '../core/index.ts';
import { errorCodeText, isNotFound } from './contents.ts';
import type { DirectoryEntry, DirectoryFingerprint, DirectoryReader } from './blocking-reader.ts';
import type { DirectoryWatchers } from './directory-watchers.ts';

/**
 * Number of directories read at the same time. On a busy machine, waking a thread takes longer than reading a
 * directory.
 */
const DIRECTORIES_AT_ONCE = 20;
/** Messages are handled after this many files. */
const FILES_PER_SLICE = 1_000;

export type DirectoryScannerDeps = Readonly<{
  path: string;
  isIgnored: (path: string) => boolean;
  /** Whether both servers know another form of the file than the one on this disk. */
  isSwapped: (path: string) => boolean;
  /** Reasons why files can't be read, by fingerprint and permissions. */
  unreadable: ReadonlyMap<string, string>;
  watchers: DirectoryWatchers;
  reader: DirectoryReader;
  clock: Clock;
}>;

/** One directory, without those below it. */
type DirectoryScan = Readonly<{
  /** Identifies the directory, so that a later one of the same name has another fingerprint. */
  print: string;
  files: readonly (readonly [path: string, seen: FileStat])[];
  leftOut: readonly (readonly [path: string, why: string])[];
  folders: readonly string[];
  /** Target of each link, even of ignored ones, because other links may lead through them. */
  links: readonly (readonly [path: string, target: string])[];
}>;

export class DirectoryScanner {
  readonly #deps: DirectoryScannerDeps;
  /** Directories that have not changed since they were last read. */
  #known = new Map<string, DirectoryScan>();

  constructor(deps: DirectoryScannerDeps) {
    this.#deps = deps;
  }

  /** `isFull`: reads every directory again. */
  async scan(isFull: boolean): Promise<ScanResult> {
    const { path, reader, clock } = this.#deps;
    const [files, leftOut] = [new Map<string, FileStat>(), new Map<string, string>()];
    const [unread, known] = [[] as string[], new Map<string, DirectoryScan>()];
    const links = new Map<string, string>();
    const permissions = new Map<string, string>();
    const used = new Map<string, number>();
    let directories = [''];
    for (let count = 0; directories.length > 0;) {
      const some = directories.slice(0, DIRECTORIES_AT_ONCE);
      directories = directories.slice(DIRECTORIES_AT_ONCE);
      const prints = await reader.prints(some.map((directory) => join(path, directory)));
      const scans = await Promise.all(
        some.map((directory, index) =>
          this.#scanIfChanged(directory, prints[index], isFull).catch((error: unknown) => {
            // A directory that was just removed has no files any more. The top directory is never removed.
            if (!isNotFound(error) || directory === '') {
              unread.push(directory);
              if (directory !== '') leftOut.set(directory, `it can't be read (${errorCodeText(error)})`);
            }
            return null;
          }),
        ),
      );
      for (const [index, directory] of some.entries()) {
        const scan = scans[index] ?? null;
        if (scan === null) continue;
        known.set(directory, scan);
        permissions.set(directory, prints[index]?.rights ?? '');
        if (scan.files.length > 0) used.set(directory, scan.files.length);
        for (const below of scan.folders) directories.push(below);
        for (const [file, stat] of scan.files) {
          files.set(file, stat);
          count += 1;
          if (count % FILES_PER_SLICE === 0) await new Promise<void>((settle) => clock.soon(settle));
        }
        for (const [file, why] of scan.leftOut) leftOut.set(file, why);
        for (const [link, target] of scan.links) links.set(link, target);
      }
    }
    for (const [link, target] of links) {
      const why = files.has(link) ? whyInvalidLink(link, target, (path) => links.get(path)) : null;
      if (why === null) continue;
      files.delete(link);
      const directory = link.split('/').slice(0, -1).join('/');
      used.set(directory, (used.get(directory) ?? 0) - 1);
      leftOut.set(link, why);
    }
    this.#known = known;
    this.#deps.watchers.retain(known);
    // This program created its own directory with the default permissions, so they show what new directories get here.
    const [own] = await reader.prints([join(path, OWN_DIRECTORY)]);
    return {
      files,
      directories: await withPermissions(used, permissions, clock),
      defaultPermissions: own?.rights ?? '',
      unread,
      leftOut,
      links,
    };
  }

  async #scanIfChanged(
    directory: string,
    found: DirectoryFingerprint | undefined,
    isFull: boolean,
  ): Promise<DirectoryScan> {
    const { print: fingerprint, code } = found ?? { print: '', code: 'ENOENT' };
    if (code !== '') throw Object.assign(new Error(code), { code });
    const { watchers } = this.#deps;
    const previous = this.#known.get(directory);
    if (!isFull && previous?.print === fingerprint && watchers.isQuiet(directory)) return previous;
    // The watch starts before the directory is read, so that changes in between are reported.
    watchers.add(directory, fingerprint);
    return this.#readDirectory(directory, fingerprint);
  }

  async #readDirectory(directory: string, fingerprint: string): Promise<DirectoryScan> {
    const { path: top, isIgnored, reader } = this.#deps;
    const scan = {
      print: fingerprint,
      files: [] as [string, FileStat][],
      leftOut: [] as [string, string][],
      folders: [] as string[],
      links: [] as [string, string][],
    };
    for (let from = 0; ;) {
      const { some, isAll } = await reader.entries(join(top, directory), from);
      from += some.length;
      for (const entry of some) {
        const path = directory === '' ? entry.name : `${directory}/${entry.name}`;
        if (entry.kind === 'link') scan.links.push([path, entry.target]);
        if (path === OWN_DIRECTORY || isIgnored(path)) continue;
        const whyNot = whyInvalidPath(path);
        if (whyNot !== null) scan.leftOut.push([path, whyNot]);
        else if (entry.kind === 'folder') scan.folders.push(path);
        else if (entry.kind === 'other')
          scan.leftOut.push([path, 'it is neither a file nor a directory nor a link']);
        else {
          const stat = this.#file(path, entry);
          if (typeof stat === 'string') scan.leftOut.push([path, stat]);
          else if (stat !== null) scan.files.push([path, stat]);
        }
      }
      if (isAll) return scan;
    }
  }

  /** Null if the file has just been removed; a text if it can't be copied, with the reason. */
  #file(path: string, { seen: found }: DirectoryEntry): FileStat | string | null {
    const { isSwapped, unreadable } = this.#deps;
    if (found === null) return null;
    const stat = isSwapped(path) ? { ...found, print: `${found.print} swapped` } : found;
    return stat.rights === LINK ? stat : (unreadable.get(`${stat.print} ${stat.rights}`) ?? stat);
  }
}

/**
 * Permissions of the directories that contain files, directly or further down, by the paths of their entries.
 * `used`: the number of files directly in each.
 */
async function withPermissions(
  used: ReadonlyMap<string, number>,
  permissions: ReadonlyMap<string, string>,
  clock: Clock,
): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  let count = 0;
  for (const [directory, files] of used) {
    count += 1;
    if (count % FILES_PER_SLICE === 0) await new Promise<void>((settle) => clock.soon(settle));
    if (files === 0) continue;
    for (let above: string | null = directory; above !== null && !found.has(`${above}/`);) {
      found.set(`${above}/`, permissions.get(above) ?? '');
      above = above === '' ? null : above.split('/').slice(0, -1).join('/');
    }
  }
  return found;
}
