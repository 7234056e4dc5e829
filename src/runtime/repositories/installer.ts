/**
 * Installs a manifest: makes the directory match it. First it stores everything that is missing here durably,
 * then it moves files into place and sets aside those that they replace. It compares the manifest with the
 * directory and keeps no log, so it can be interrupted anywhere and started again.
 * Source: docs/REPOSITORIES.md.
 */
import { bytesText, type Clock } from '../../base/index.ts';
import {
  isFolder,
  LINK,
  movesFor,
  pathOf,
  sizeOf,
  whyNoLink,
  type Difference,
  type FileList,
  type Move,
  type Row,
  type Steps,
} from '../../core/repositories/index.ts';
import type { SyncKind } from '../../core/repositories/options.ts';
import type { Bytes, Content, Folder } from '../../ports/index.ts';
import { takeFiles } from './file-stream.ts';
import type { Inventory } from './inventory.ts';
import { unhurried } from './unhurried.ts';

export type InstallerParts = Readonly<{
  folder: Folder;
  inventory: Inventory;
  /** The value from the profile, or `full` for a single complete synchronisation. */
  sync: () => SyncKind;
  clock: Clock;
  /** Both ask the other server, and reject if it does not answer. */
  fetchList: (hash: string) => Promise<Bytes>;
  fetchFiles: (hashes: readonly string[]) => Promise<Bytes>;
  /** Throws if this server's role has changed. */
  goOn: () => void;
}>;

/** Neither server has these contents any more, because the file was changed on both. */
export class NowhereLeft extends Error {}

/** What still has to arrive from the other server. */
export type Coming = Readonly<{ files: number; bytes: number }>;
export type Installed = Readonly<{
  placed: number;
  removed: number;
  /** Paths of files that somebody had changed here. */
  foreign: readonly string[];
}>;

/** The name under which files are set aside at this time. */
export const batchAt = (wall: number): string => new Date(wall).toISOString().replaceAll(/[-:.]/g, '');
/** As listed for a directory, where the name also shows whether the files were known. */
export const isBatch = (text: string): boolean => /^\d{8}T\d{9}Z-(known|foreign)$/.test(text);

const FILES_ASKED = 500;
/** Disk space that must stay free for everything else. */
const ROOM_LEFT_BYTES = 256 * 1024 * 1024;

export class Installer {
  readonly #parts: InstallerParts;
  coming: Coming = { files: 0, bytes: 0 };

  constructor(parts: InstallerParts) {
    this.#parts = parts;
  }

  /** Returns this server's copy of the list, or fetches the other server's. Null gives an empty list. */
  async list(hash: string | null): Promise<FileList> {
    const { inventory, fetchList } = this.#parts;
    return (await inventory.list(hash)) ?? inventory.take(hash ?? '', await fetchList(hash ?? ''));
  }

  /**
   * Resolves to true once all contents in the list are durable here. False if the other server no longer has
   * some of them.
   */
  async hold(list: FileList): Promise<boolean> {
    const { inventory } = this.#parts;
    return (await this.#held(await this.#moves(list, await inventory.differences(list)))).size === 0;
  }

  /**
   * Applies `changes`, the differences between directory and list. `lost` decides about contents that neither
   * server has any more: `refuse` rejects with `NowhereLeft` before anything is moved, and `leave` keeps the
   * file as it is.
   */
  async install(
    hash: string,
    list: FileList,
    changes: readonly Difference[],
    lost: 'refuse' | 'leave' = 'refuse',
  ): Promise<Installed> {
    const { folder, inventory, clock, goOn } = this.#parts;
    const all = await this.#moves(list, changes);
    const missing = await this.#held(all);
    if (missing.size > 0 && lost === 'refuse')
      throw new NowhereLeft(
        `${[...missing.values()].map(({ path }) => path).join(', ')}: neither server has the listed version any more`,
      );
    const found = all.filter((move) => move.type === 'remove' || !missing.has(move.row.hash));
    const moves = await this.#withinFolder(found);
    const mark = await folder.mark();
    const places = moves.filter((move) => move.type === 'place');
    if (this.#parts.sync() === 'partial' && places.length > 0)
      await folder.setMark({
        ...mark,
        begun: [...new Set(places.map(({ row }) => row.path.split('/', 1)[0] ?? ''))],
      });
    const uses = await unhurried(usesOf(places), clock);
    const batch = batchAt(clock.wall());
    for (const move of moves) {
      goOn();
      if (move.type === 'remove') {
        await folder.remove(move.path, { batch, former: move.former });
        continue;
      }
      if (isFolder(move.row.path)) {
        const why = await folder.placeFolder(move.row);
        if (why !== null) inventory.refuse(move.row.path, why);
        continue;
      }
      const left = (uses.get(move.row.hash) ?? 1) - 1;
      uses.set(move.row.hash, left);
      const print = await folder.place(move.row, { batch, former: move.former }, left === 0);
      inventory.learn(print, move.row.hash);
    }
    if (moves.length > 0) await folder.settle();
    const isAsMarked = mark.whole.length === 1 && mark.whole[0] === hash && mark.isFilling !== true;
    if (!isAsMarked || moves.length > 0) await folder.setMark({ whole: [hash], begun: [] });
    return {
      placed: places.length,
      removed: moves.length - places.length,
      foreign: moves.flatMap((move) => (move.former === 'foreign' ? [pathOf(move)] : [])),
    };
  }

  async #moves(list: FileList, changes: readonly Difference[]): Promise<readonly Move[]> {
    const { folder, inventory, sync, goOn, clock } = this.#parts;
    const mark = await folder.mark();
    const bases = await Promise.all(mark.whole.map((hash) => inventory.list(hash)));
    const installation = {
      sync: sync(),
      list,
      bases: bases.filter((base) => base !== null),
      changes: await inventory.read(changes, goOn),
      begun: mark.begun,
    };
    return unhurried(movesFor(installation), clock);
  }

  /**
   * Removes links that would lead out of the directory, because the other server may run a release that
   * allows them.
   */
  async #withinFolder(moves: readonly Move[]): Promise<readonly Move[]> {
    const { folder, inventory } = this.#parts;
    const coming = moves.flatMap((move) =>
      move.type === 'place' && move.row.rights === LINK ? move.row : [],
    );
    if (coming.length === 0) return moves;
    const links = new Map(inventory.links);
    for (const move of moves) links.delete(pathOf(move));
    for (const { path, hash } of coming) links.set(path, await textOf(await folder.readHeld(hash)));
    const refused = new Set<string>();
    for (const { path } of coming) {
      const why = whyNoLink(path, links.get(path) ?? '', (other) => links.get(other));
      if (why === null) continue;
      refused.add(path);
      inventory.refuse(path, why);
    }
    return moves.filter((move) => move.type === 'remove' || !refused.has(move.row.path));
  }

  /** Fetches everything that is missing. Returns what could not be found, by hash. */
  async #held(moves: readonly Move[]): Promise<ReadonlyMap<string, Row>> {
    const { folder, inventory, clock, goOn } = this.#parts;
    const lacking = await unhurried(lackingOf(moves, await folder.held()), clock);
    if (lacking.size === 0) return lacking;
    const bytes = sizeOf(lacking);
    const room = (await folder.room()) - ROOM_LEFT_BYTES;
    if (bytes > room)
      throw new Error(
        `not enough disk space: ${bytesText(bytes)} needed, ${bytesText(Math.max(0, room))} available`,
      );
    // Contents that exist here under another name need not be transferred.
    for (const [hash, path] of await inventory.places(new Set(lacking.keys()))) {
      goOn();
      const content = await folder.read(path).catch(() => null);
      if (content !== null && (await folder.hold(hash, content.bytes)) !== null) lacking.delete(hash);
    }
    await this.#fetched(lacking);
    await folder.settle();
    return lacking;
  }

  /** Fetches the contents, and removes those that have arrived from `lacking`. */
  async #fetched(lacking: Map<string, Row>): Promise<void> {
    const { folder, fetchFiles, goOn } = this.#parts;
    const wanted = [...lacking.keys()];
    try {
      while (wanted.length > 0) {
        this.coming = { files: lacking.size, bytes: sizeOf(lacking) };
        const stream = await fetchFiles(wanted.splice(0, FILES_ASKED));
        await takeFiles(stream, async (hash, size, bytes) => {
          goOn();
          if ((await folder.hold(hash, bytes)) === null) return;
          lacking.delete(hash);
          this.coming = { files: lacking.size, bytes: this.coming.bytes - size };
        });
      }
    } finally {
      this.coming = { files: 0, bytes: 0 };
    }
  }
}

/** The target of a link that is held. */
export async function textOf(content: Content | null): Promise<string> {
  const pieces: Uint8Array[] = [];
  for await (const piece of content?.bytes ?? []) pieces.push(piece);
  return Buffer.concat(pieces).toString('utf8');
}

/** Counts how many files have each content. */
function* usesOf(places: readonly Readonly<{ row: Row }>[]): Steps<Map<string, number>> {
  const uses = new Map<string, number>();
  for (const { row } of places) {
    yield;
    uses.set(row.hash, (uses.get(row.hash) ?? 0) + 1);
  }
  return uses;
}

function* lackingOf(moves: readonly Move[], held: ReadonlySet<string>): Steps<Map<string, Row>> {
  const lacking = new Map<string, Row>();
  for (const move of moves) {
    yield;
    if (move.type === 'place' && !isFolder(move.row.path) && !held.has(move.row.hash))
      lacking.set(move.row.hash, move.row);
  }
  return lacking;
}
