/**
 * Installs a manifest: makes the directory match it. First it stores everything that is missing here durably,
 * then it moves files into place and sets aside those that they replace. It compares the manifest with the
 * directory and keeps no log, so it can be interrupted anywhere and started again.
 * Source: docs/features/repositories.md.
 */
import { turnsOf, type SlicedWork, bytesText, type Clock } from '../../../base/index.ts';
import {
  isDirectoryPath,
  LINK,
  planMoves,
  pathOfMove,
  manifestBytes,
  whyInvalidLink,
  type Difference,
  type Manifest,
  type FileMove,
  type ManifestEntry,
} from '../core/index.ts';
import type { SyncKind } from '../options.ts';
import type { Bytes } from '../../../ports/index.ts';
import type { FileContent, SyncedDirectory } from '../ports.ts';
import { decodeFiles } from './file-stream.ts';
import type { Inventory } from './inventory.ts';

export type InstallerDeps = Readonly<{
  directory: SyncedDirectory;
  inventory: Inventory;
  /** The value from the profile, or `full` for a single complete synchronisation. */
  sync: () => SyncKind;
  clock: Clock;
  /** Both ask the other server, and reject if it does not answer. */
  fetchManifest: (hash: string) => Promise<Bytes>;
  fetchFiles: (hashes: readonly string[]) => Promise<Bytes>;
  /** Throws if this server's role has changed. */
  throwIfEnded: () => void;
}>;

/** Neither server has these contents any more, because the file was changed on both. */
export class ContentLostError extends Error {}

/** What still has to arrive from the other server. */
export type PendingTransfer = Readonly<{ files: number; bytes: number }>;
export type InstallResult = Readonly<{
  placed: number;
  removed: number;
  /** Paths of files that somebody had changed here. */
  foreign: readonly string[];
}>;

/** The name under which files are set aside at this time. */
export const batchAt = (wall: number): string => new Date(wall).toISOString().replaceAll(/[-:.]/g, '');
/** As listed for a directory, where the name also shows whether the files were known. */
export const isBatch = (text: string): boolean => /^\d{8}T\d{9}Z-(known|foreign)$/.test(text);

const FILES_PER_REQUEST = 500;
/** Disk space that must stay free for everything else. */
const RESERVED_SPACE_BYTES = 256 * 1024 * 1024;

export class Installer {
  readonly #deps: InstallerDeps;
  coming: PendingTransfer = { files: 0, bytes: 0 };

  constructor(deps: InstallerDeps) {
    this.#deps = deps;
  }

  /** Returns this server's copy of the list, or fetches the other server's. Null gives an empty list. */
  async list(hash: string | null): Promise<Manifest> {
    const { inventory, fetchManifest } = this.#deps;
    return (
      (await inventory.list(hash)) ?? inventory.receiveManifest(hash ?? '', await fetchManifest(hash ?? ''))
    );
  }

  /**
   * Resolves to true once all contents in the list are durable here. False if the other server no longer has
   * some of them.
   */
  async stage(list: Manifest): Promise<boolean> {
    const { inventory } = this.#deps;
    return (await this.#stageMissing(await this.#moves(list, await inventory.differences(list)))).size === 0;
  }

  /**
   * Applies `changes`, the differences between directory and list. `lost` decides about contents that neither
   * server has any more: `refuse` rejects with `ContentLostError` before anything is moved, and `leave` keeps the
   * file as it is.
   */
  async install(
    hash: string,
    list: Manifest,
    changes: readonly Difference[],
    lost: 'refuse' | 'leave' = 'refuse',
  ): Promise<InstallResult> {
    const { directory, inventory, clock, throwIfEnded } = this.#deps;
    const all = await this.#moves(list, changes, hash);
    const missing = await this.#stageMissing(all);
    if (missing.size > 0 && lost === 'refuse')
      throw new ContentLostError(
        `${[...missing.values()].map(({ path }) => path).join(', ')}: neither server has the listed version any more`,
      );
    const found = all.filter((move) => move.type === 'remove' || !missing.has(move.row.hash));
    const moves = await this.#dropEscapingLinks(found);
    const marker = await directory.marker();
    const installs = moves.filter((move) => move.type === 'place');
    if (this.#deps.sync() === 'partial' && installs.length > 0)
      await directory.setMarker({
        ...marker,
        begun: [...new Set(installs.map(({ row }) => row.path.split('/', 1)[0] ?? ''))],
      });
    const uses = await turnsOf(clock).run(usesOf(installs));
    const batch = batchAt(clock.wall());
    for (const move of moves) {
      throwIfEnded();
      if (move.type === 'remove') {
        await directory.remove(move.path, { batch, former: move.former });
        continue;
      }
      if (isDirectoryPath(move.row.path)) {
        const why = await directory.installDirectory(move.row);
        if (why !== null) inventory.refuse(move.row.path, why);
        continue;
      }
      const left = (uses.get(move.row.hash) ?? 1) - 1;
      uses.set(move.row.hash, left);
      const fingerprint = await directory.install(move.row, { batch, former: move.former }, left === 0);
      inventory.recordHash(fingerprint, move.row.hash);
    }
    if (moves.length > 0) await directory.flush();
    const isAsMarked = marker.whole.length === 1 && marker.whole[0] === hash && marker.isFilling !== true;
    if (!isAsMarked || moves.length > 0) await directory.setMarker({ whole: [hash], begun: [] });
    return {
      placed: installs.length,
      removed: moves.length - installs.length,
      foreign: moves.flatMap((move) => (move.former === 'foreign' ? [pathOfMove(move)] : [])),
    };
  }

  /** `published`: the hash of the list, if it is the current generation. */
  async #moves(list: Manifest, changes: readonly Difference[], published = ''): Promise<readonly FileMove[]> {
    const { directory, inventory, sync, throwIfEnded, clock } = this.#deps;
    const marker = await directory.marker();
    // A crash can leave a second list in the marker that was never published. Only this server has its files.
    const whole = marker.whole.includes(published) ? [published] : marker.whole;
    const bases = await Promise.all(whole.map((hash) => inventory.list(hash)));
    const installation = {
      sync: sync(),
      list,
      bases: bases.filter((base) => base !== null),
      changes: await inventory.read(changes, throwIfEnded),
      begun: marker.begun,
    };
    return turnsOf(clock).run(planMoves(installation));
  }

  /**
   * Removes links that would lead out of the directory, because the other server may run a release that
   * allows them.
   */
  async #dropEscapingLinks(moves: readonly FileMove[]): Promise<readonly FileMove[]> {
    const { directory, inventory } = this.#deps;
    const coming = moves.flatMap((move) =>
      move.type === 'place' && move.row.rights === LINK ? move.row : [],
    );
    if (coming.length === 0) return moves;
    const links = new Map(inventory.links);
    for (const move of moves) links.delete(pathOfMove(move));
    for (const { path, hash } of coming)
      links.set(path, await linkTargetOf(await directory.readStaged(hash)));
    const refused = new Set<string>();
    for (const { path } of coming) {
      const why = whyInvalidLink(path, links.get(path) ?? '', (other) => links.get(other));
      if (why === null) continue;
      refused.add(path);
      inventory.refuse(path, why);
    }
    return moves.filter((move) => move.type === 'remove' || !refused.has(move.row.path));
  }

  /** Fetches everything that is missing. Returns what could not be found, by hash. */
  async #stageMissing(moves: readonly FileMove[]): Promise<ReadonlyMap<string, ManifestEntry>> {
    const { directory, inventory, clock, throwIfEnded } = this.#deps;
    const missing = await turnsOf(clock).run(missingOf(moves, await directory.stagedHashes()));
    if (missing.size === 0) return missing;
    const bytes = manifestBytes(missing);
    const space = (await directory.freeSpace()) - RESERVED_SPACE_BYTES;
    if (bytes > space)
      throw new Error(
        `not enough disk space: ${bytesText(bytes)} needed, ${bytesText(Math.max(0, space))} available`,
      );
    // Contents that exist here under another name need not be transferred.
    for (const [hash, path] of await inventory.locate(new Set(missing.keys()))) {
      throwIfEnded();
      const content = await directory.read(path).catch(() => null);
      if (content !== null && (await directory.stage(hash, content.bytes)) !== null) missing.delete(hash);
    }
    await this.#fetchMissing(missing);
    await directory.flush();
    return missing;
  }

  /** Fetches the contents, and removes those that have arrived from `missing`. */
  async #fetchMissing(missing: Map<string, ManifestEntry>): Promise<void> {
    const { directory, fetchFiles, throwIfEnded } = this.#deps;
    const wanted = [...missing.keys()];
    try {
      while (wanted.length > 0) {
        this.coming = { files: missing.size, bytes: manifestBytes(missing) };
        const stream = await fetchFiles(wanted.splice(0, FILES_PER_REQUEST));
        await decodeFiles(stream, async (hash, size, bytes) => {
          throwIfEnded();
          if ((await directory.stage(hash, bytes)) === null) return;
          missing.delete(hash);
          this.coming = { files: missing.size, bytes: this.coming.bytes - size };
        });
      }
    } finally {
      this.coming = { files: 0, bytes: 0 };
    }
  }
}

/** The target of a link that is held. */
export async function linkTargetOf(content: FileContent | null): Promise<string> {
  const pieces: Uint8Array[] = [];
  for await (const piece of content?.bytes ?? []) pieces.push(piece);
  return Buffer.concat(pieces).toString('utf8');
}

/** Counts how many files have each content. */
function* usesOf(installs: readonly Readonly<{ row: ManifestEntry }>[]): SlicedWork<Map<string, number>> {
  const uses = new Map<string, number>();
  for (const { row } of installs) {
    yield;
    uses.set(row.hash, (uses.get(row.hash) ?? 0) + 1);
  }
  return uses;
}

function* missingOf(
  moves: readonly FileMove[],
  staged: ReadonlySet<string>,
): SlicedWork<Map<string, ManifestEntry>> {
  const missing = new Map<string, ManifestEntry>();
  for (const move of moves) {
    yield;
    if (move.type === 'place' && !isDirectoryPath(move.row.path) && !staged.has(move.row.hash))
      missing.set(move.row.hash, move.row);
  }
  return missing;
}
