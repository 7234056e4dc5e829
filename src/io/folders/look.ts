/**
 * Scans a directory and everything below it, some entries at a time, so that messages are handled in between.
 * If the system reports changes, a scan reads only the directories that have changed. A complete scan follows
 * from time to time, because the system does not report every change.
 */
import { join } from 'node:path';
import type { Clock } from '../../base/index.ts';
import {
  LINK,
  OWN_FOLDER,
  whyNoLink,
  whyNoPath,
  type Seen,
  type Sight,
} from '../../core/repositories/index.ts';
import { codeOf, isMissing } from './contents.ts';
import type { Entry, FolderPrint, Reader } from './reads.ts';
import type { Watches } from './watches.ts';

/**
 * Number of directories read at the same time. On a busy machine, waking a thread takes longer than reading a
 * directory.
 */
const FOLDERS = 20;
/** Messages are handled after this many files. */
const FILES_A_TURN = 1_000;

export type LookParts = Readonly<{
  path: string;
  isIgnored: (path: string) => boolean;
  /** Whether both servers know another form of the file than the one on this disk. */
  isSwapped: (path: string) => boolean;
  /** Reasons why files can't be read, by fingerprint and permissions. */
  unreadable: ReadonlyMap<string, string>;
  watches: Watches;
  reader: Reader;
  clock: Clock;
}>;

/** One directory, without those below it. */
type FolderSight = Readonly<{
  /** Identifies the directory, so that a later one of the same name has another fingerprint. */
  print: string;
  files: readonly (readonly [path: string, seen: Seen])[];
  leftOut: readonly (readonly [path: string, why: string])[];
  folders: readonly string[];
  /** Target of each link, even of ignored ones, because other links may lead through them. */
  links: readonly (readonly [path: string, target: string])[];
}>;

export class Looker {
  readonly #parts: LookParts;
  /** Directories that have not changed since they were last read. */
  #known = new Map<string, FolderSight>();

  constructor(parts: LookParts) {
    this.#parts = parts;
  }

  /** `anew`: reads every directory again. */
  async look(anew: boolean): Promise<Sight> {
    const { path, reader, clock } = this.#parts;
    const [files, leftOut] = [new Map<string, Seen>(), new Map<string, string>()];
    const [unread, known] = [[] as string[], new Map<string, FolderSight>()];
    const links = new Map<string, string>();
    const rights = new Map<string, string>();
    const used = new Map<string, number>();
    let folders = [''];
    for (let turn = 0; folders.length > 0;) {
      const some = folders.slice(0, FOLDERS);
      folders = folders.slice(FOLDERS);
      const prints = await reader.prints(some.map((folder) => join(path, folder)));
      const sights = await Promise.all(
        some.map((folder, place) =>
          this.#seen(folder, prints[place], anew).catch((error: unknown) => {
            // A directory that was just removed has no files any more. The top directory is never removed.
            if (!isMissing(error) || folder === '') {
              unread.push(folder);
              if (folder !== '') leftOut.set(folder, `it can't be read (${codeOf(error)})`);
            }
            return null;
          }),
        ),
      );
      for (const [place, folder] of some.entries()) {
        const sight = sights[place] ?? null;
        if (sight === null) continue;
        known.set(folder, sight);
        rights.set(folder, prints[place]?.rights ?? '');
        if (sight.files.length > 0) used.set(folder, sight.files.length);
        for (const below of sight.folders) folders.push(below);
        for (const [file, seen] of sight.files) {
          files.set(file, seen);
          turn += 1;
          if (turn % FILES_A_TURN === 0) await new Promise<void>((settle) => clock.soon(settle));
        }
        for (const [file, why] of sight.leftOut) leftOut.set(file, why);
        for (const [link, target] of sight.links) links.set(link, target);
      }
    }
    for (const [link, target] of links) {
      const why = files.has(link) ? whyNoLink(link, target, (path) => links.get(path)) : null;
      if (why === null) continue;
      files.delete(link);
      const folder = link.split('/').slice(0, -1).join('/');
      used.set(folder, (used.get(folder) ?? 0) - 1);
      leftOut.set(link, why);
    }
    this.#known = known;
    this.#parts.watches.keep(known);
    // This program created its own directory with the default permissions, so they show what new directories get here.
    const [own] = await reader.prints([join(path, OWN_FOLDER)]);
    return {
      files,
      folders: await withRights(used, rights, clock),
      plainRights: own?.rights ?? '',
      unread,
      leftOut,
      links,
    };
  }

  async #seen(folder: string, found: FolderPrint | undefined, anew: boolean): Promise<FolderSight> {
    const { print, code } = found ?? { print: '', code: 'ENOENT' };
    if (code !== '') throw Object.assign(new Error(code), { code });
    const { watches } = this.#parts;
    const former = this.#known.get(folder);
    if (!anew && former?.print === print && watches.isQuiet(folder)) return former;
    // The watch starts before the directory is read, so that changes in between are reported.
    watches.add(folder, print);
    return this.#lookInto(folder, print);
  }

  async #lookInto(folder: string, print: string): Promise<FolderSight> {
    const { path: top, isIgnored, reader } = this.#parts;
    const sight = {
      print,
      files: [] as [string, Seen][],
      leftOut: [] as [string, string][],
      folders: [] as string[],
      links: [] as [string, string][],
    };
    for (let from = 0; ;) {
      const { some, isAll } = await reader.entries(join(top, folder), from);
      from += some.length;
      for (const entry of some) {
        const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
        if (entry.kind === 'link') sight.links.push([path, entry.target]);
        if (path === OWN_FOLDER || isIgnored(path)) continue;
        const whyNot = whyNoPath(path);
        if (whyNot !== null) sight.leftOut.push([path, whyNot]);
        else if (entry.kind === 'folder') sight.folders.push(path);
        else if (entry.kind === 'other')
          sight.leftOut.push([path, 'it is neither a file nor a directory nor a link']);
        else {
          const seen = this.#file(path, entry);
          if (typeof seen === 'string') sight.leftOut.push([path, seen]);
          else if (seen !== null) sight.files.push([path, seen]);
        }
      }
      if (isAll) return sight;
    }
  }

  /** Null if the file has just been removed; a text if it can't be copied, with the reason. */
  #file(path: string, { seen: found }: Entry): Seen | string | null {
    const { isSwapped, unreadable } = this.#parts;
    if (found === null) return null;
    const seen = isSwapped(path) ? { ...found, print: `${found.print} swapped` } : found;
    return seen.rights === LINK ? seen : (unreadable.get(`${seen.print} ${seen.rights}`) ?? seen);
  }
}

/**
 * Permissions of the directories that contain files, directly or further down, by the paths of their entries.
 * `used`: the number of files directly in each.
 */
async function withRights(
  used: ReadonlyMap<string, number>,
  rights: ReadonlyMap<string, string>,
  clock: Clock,
): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  let turn = 0;
  for (const [folder, files] of used) {
    turn += 1;
    if (turn % FILES_A_TURN === 0) await new Promise<void>((settle) => clock.soon(settle));
    if (files === 0) continue;
    for (let above: string | null = folder; above !== null && !found.has(`${above}/`);) {
      found.set(`${above}/`, rights.get(above) ?? '');
      above = above === '' ? null : above.split('/').slice(0, -1).join('/');
    }
  }
  return found;
}
