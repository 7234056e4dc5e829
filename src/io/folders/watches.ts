/**
 * Watches directories for changes, with one watch for each directory and none for files. A change only
 * triggers a scan, and the scan decides what has changed. If the system runs out of watches, a timer triggers
 * the scans.
 */
import { watch, type FSWatcher } from 'node:fs';
import { join } from 'node:path';
import type { Cancel, Clock } from '../../base/index.ts';
import { codeOf } from './contents.ts';

/** Pause between two scans if the system reports no changes. */
const BLIND_MS = 30_000;
/**
 * The same pause as a multiple of the time that a scan takes, so that a directory of many files is not
 * scanned all the time.
 */
const BLIND_SHARE = 10;

export type WatchesParts = Readonly<{
  path: string;
  isIgnored: (path: string) => boolean;
  clock: Clock;
  blind: (why: string) => void;
}>;

type Watch = Readonly<{ watcher: FSWatcher; print: string }>;

export class Watches {
  readonly #parts: WatchesParts;
  readonly #all = new Map<string, Watch>();
  /** Directories with changes that no scan has covered yet. */
  readonly #changes = new Set<string>();
  #changed: (() => void) | null = null;
  #looking: Cancel | null = null;
  #isTold = false;
  /** Start time of the scan that ran out of watches; null if there were enough. */
  #blindSince: number | null = null;

  constructor(parts: WatchesParts) {
    this.#parts = parts;
  }

  /** Starts to report changes. The next scan adds the directories. */
  begin(changed: () => void): Cancel {
    this.#changed = changed;
    return () => {
      if (this.#changed === changed) this.#end();
    };
  }

  /** True if the directory is watched and no change was reported. */
  isQuiet(folder: string): boolean {
    return this.#all.has(folder) && !this.#changes.has(folder);
  }

  /** Call before reading a directory. `print` identifies it: a later directory of the same name needs a new watch. */
  add(folder: string, print: string): void {
    this.#changes.delete(folder);
    const former = this.#all.get(folder);
    if (this.#changed === null || identityOf(former?.print) === identityOf(print)) return;
    former?.watcher.close();
    this.#all.delete(folder);
    // If another directory just failed to get a watch, this one would too, and each attempt takes time.
    if (this.#blindSince !== null) return;
    const { path, isIgnored } = this.#parts;
    try {
      const watcher = watch(join(path, folder), { persistent: false }, (_, name) => {
        if (name === null || !isIgnored(folder === '' ? name : `${folder}/${name}`)) this.note(folder);
      });
      watcher.on('error', () => {
        watcher.close();
        if (this.#all.get(folder)?.watcher === watcher) this.#all.delete(folder);
        this.#changed?.();
      });
      this.#all.set(folder, { watcher, print });
    } catch (error) {
      // A directory that is gone or can't be read has nothing to report. Its parent reports when that changes.
      if (!['ENOENT', 'EACCES'].includes(codeOf(error))) this.#goBlind(codeOf(error));
    }
  }

  /** Called after a scan, which found these directories. All other watches are closed. */
  keep(folders: ReadonlyMap<string, unknown>): void {
    this.#lookLater();
    for (const [folder, { watcher }] of this.#all) {
      if (folders.has(folder)) continue;
      watcher.close();
      this.#all.delete(folder);
      this.#changes.delete(folder);
    }
  }

  /** Records a change in the directory, whatever reported it. */
  note(folder: string): void {
    this.#changes.add(folder);
    this.#changed?.();
  }

  #goBlind(code: string): void {
    if (!this.#isTold) this.#parts.blind(code);
    this.#isTold = true;
    this.#blindSince ??= this.#parts.clock.now();
  }

  #lookLater(): void {
    const { clock } = this.#parts;
    this.#looking?.();
    this.#looking = null;
    if (this.#blindSince === null) return;
    const ms = Math.max(BLIND_MS, (clock.now() - this.#blindSince) * BLIND_SHARE);
    this.#blindSince = null;
    this.#looking = clock.after(ms, () => this.#changed?.());
  }

  #end(): void {
    this.#changed = null;
    this.#looking?.();
    this.#looking = null;
    for (const { watcher } of this.#all.values()) watcher.close();
    this.#all.clear();
    this.#changes.clear();
  }
}

/** The last part of a fingerprint, which identifies the directory. The time of the last change comes before it. */
const identityOf = (print: string | undefined): string | undefined => print?.split(':').at(-1);
