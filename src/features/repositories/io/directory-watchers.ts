/**
 * Watches directories for changes, with one watch for each directory and none for files. A change only
 * triggers a scan, and the scan decides what has changed. If the system runs out of watches, a timer triggers
 * the scans.
 */
import { watch, type FSWatcher } from 'node:fs';
import { join } from 'node:path';
import type { Cancel, Clock } from '../../../base/index.ts';
import { errorCodeText } from './contents.ts';

/** Pause between two scans if the system reports no changes. */
const FALLBACK_POLL_MS = 30_000;
/**
 * The same pause as a multiple of the time that a scan takes, so that a directory of many files is not
 * scanned all the time.
 */
const FALLBACK_POLL_FACTOR = 10;

export type DirectoryWatchersDeps = Readonly<{
  path: string;
  isIgnored: (path: string) => boolean;
  clock: Clock;
  onWatchFailure: (why: string) => void;
}>;

type Watch = Readonly<{ watcher: FSWatcher; print: string }>;

export class DirectoryWatchers {
  readonly #deps: DirectoryWatchersDeps;
  readonly #all = new Map<string, Watch>();
  /** Directories with changes that no scan has covered yet. */
  readonly #changes = new Set<string>();
  #changed: (() => void) | null = null;
  #cancelPoll: Cancel | null = null;
  #isReported = false;
  /** Start time of the scan that ran out of watches; null if there were enough. */
  #pollingSince: number | null = null;

  constructor(deps: DirectoryWatchersDeps) {
    this.#deps = deps;
  }

  /** Starts to report changes. The next scan adds the directories. */
  start(changed: () => void): Cancel {
    this.#changed = changed;
    return () => {
      if (this.#changed === changed) this.#stop();
    };
  }

  /** True if the directory is watched and no change was reported. */
  isQuiet(directory: string): boolean {
    return this.#all.has(directory) && !this.#changes.has(directory);
  }

  /** Call before reading a directory. `print` identifies it: a later directory of the same name needs a new watch. */
  add(directory: string, print: string): void {
    this.#changes.delete(directory);
    const previous = this.#all.get(directory);
    if (this.#changed === null || identityOf(previous?.print) === identityOf(print)) return;
    previous?.watcher.close();
    this.#all.delete(directory);
    // If another directory just failed to get a watch, this one would too, and each attempt takes time.
    if (this.#pollingSince !== null) return;
    const { path, isIgnored } = this.#deps;
    try {
      const watcher = watch(join(path, directory), { persistent: false }, (_, name) => {
        if (name === null || !isIgnored(directory === '' ? name : `${directory}/${name}`))
          this.markChanged(directory);
      });
      watcher.on('error', () => {
        watcher.close();
        if (this.#all.get(directory)?.watcher === watcher) this.#all.delete(directory);
        this.#changed?.();
      });
      this.#all.set(directory, { watcher, print });
    } catch (error) {
      // A directory that is gone or can't be read has nothing to report. Its parent reports when that changes.
      if (!['ENOENT', 'EACCES'].includes(errorCodeText(error))) this.#fallBackToPolling(errorCodeText(error));
    }
  }

  /** Called after a scan, which found these directories. All other watches are closed. */
  retain(directories: ReadonlyMap<string, unknown>): void {
    this.#schedulePoll();
    for (const [directory, { watcher }] of this.#all) {
      if (directories.has(directory)) continue;
      watcher.close();
      this.#all.delete(directory);
      this.#changes.delete(directory);
    }
  }

  /** Records a change in the directory, whatever reported it. */
  markChanged(directory: string): void {
    this.#changes.add(directory);
    this.#changed?.();
  }

  #fallBackToPolling(code: string): void {
    if (!this.#isReported) this.#deps.onWatchFailure(code);
    this.#isReported = true;
    this.#pollingSince ??= this.#deps.clock.now();
  }

  #schedulePoll(): void {
    const { clock } = this.#deps;
    this.#cancelPoll?.();
    this.#cancelPoll = null;
    if (this.#pollingSince === null) return;
    const ms = Math.max(FALLBACK_POLL_MS, (clock.now() - this.#pollingSince) * FALLBACK_POLL_FACTOR);
    this.#pollingSince = null;
    this.#cancelPoll = clock.after(ms, () => this.#changed?.());
  }

  #stop(): void {
    this.#changed = null;
    this.#cancelPoll?.();
    this.#cancelPoll = null;
    for (const { watcher } of this.#all.values()) watcher.close();
    this.#all.clear();
    this.#changes.clear();
  }
}

/** The last part of a fingerprint, which identifies the directory. The time of the last change comes before it. */
const identityOf = (print: string | undefined): string | undefined => print?.split(':').at(-1);
