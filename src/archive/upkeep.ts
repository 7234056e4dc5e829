/** The work beside receiving: takes base backups, has them checked and the entries indexed, and deletes what is too old or too much. */
import { setTimeout as sleep } from 'node:timers/promises';
import { asSentence, dateText, durationText, type Clock, type Log } from '../base/index.ts';
import { sharedEpochs } from '../core/replication/index.ts';
import { platform } from '../io/platform/index.ts';
import {
  checkPath,
  diskOf,
  readTimelines,
  requireSpace,
  sizeOf,
  writeJson,
  type Base,
  type Timeline,
} from './directory.ts';
import { archiveErrors } from './errors.ts';
import { runReader, type ReaderJob } from './reader.ts';
import type { Receiver } from './receiver.ts';
import { isBaseDue, nextDeletion, type Limits } from './retention.ts';
import { lastIndexed, missingIn } from './trace/coverage.ts';

const POLL_MS = 100;
/** The disk also needs space for the next base backup, and for the state that tests it. */
const SPARE_BASES = 3;
/** Each attempt to index restores a base backup, so the pause after a failure grows. */
const RETRY_MS = { min: 1_000, max: 3_600_000, factor: 4 } as const;

type UpkeepDeps = Readonly<{
  directory: string;
  limits: Limits;
  receiver: Receiver;
  signal: AbortSignal;
  clock: Clock;
  log: Log;
}>;

export class Upkeep {
  /** As last read. */
  timelines: readonly Timeline[];
  readonly #deps: UpkeepDeps;
  /** The limits, as far as the disk allows. */
  #limits: Limits;
  /** The timeline whose new entries a reader indexes, and the entry after which it has started. */
  #followed: Readonly<{ timeline: number; after: number }> | null = null;
  /** When to index again, by the timeline and the entry at which that has failed. */
  readonly #retries = new Map<string, Readonly<{ at: number; pauseMs: number }>>();

  constructor(deps: UpkeepDeps, timelines: readonly Timeline[]) {
    this.#deps = deps;
    this.#limits = deps.limits;
    this.timelines = timelines;
  }

  async deleteOld(): Promise<void> {
    const { directory, limits, receiver, clock, log } = this.#deps;
    for (;;) {
      const timelines = (this.timelines = await readTimelines(directory));
      const newest = timelines.at(-1);
      const spare = SPARE_BASES * (newest?.bases.at(-1)?.bytes ?? 0) + limits.sizeMax / 20;
      const possible = sizeOf(timelines) + (await diskOf(directory)).usable;
      this.#limits = {
        ...limits,
        sizeMax: Math.min(limits.sizeMax, Math.max(possible - spare, possible / 2)),
      };
      const now = Math.min(clock.wall(), newest?.facts.complete.at ?? 0);
      const deletion = nextDeletion(timelines, this.#limits, now);
      if (deletion === null) return;
      for (const path of deletion.paths) await platform.remove(path, { recursive: true, force: true });
      const why = deletion.isEarly ? ', for lack of space' : '';
      log.write({ level: 'info', text: `Deleted everything before ${dateText(deletion.until)}${why}` });
      if (deletion.isEarly) await receiver.writer?.update({ shortenedAt: now });
    }
  }

  /** Has new entries indexed, until their timeline ends. It starts at a base backup if that is later than the index's end. */
  async indexNew(signal: AbortSignal): Promise<void> {
    const newest = (await readTimelines(this.#deps.directory)).at(-1);
    const base = newest?.bases.at(-1);
    if (newest === undefined || base === undefined) return;
    const after = Math.max(lastIndexed(newest), base.seq);
    this.#followed = { timeline: newest.number, after };
    await this.#index({ kind: 'indexNew', ...this.#followed }, `${newest.number} ${after}`, signal);
  }

  /** Checks the newest base backup, or takes the next one if it is due. Otherwise it has one missing part indexed. */
  async renewBase(): Promise<void> {
    const timelines = await readTimelines(this.#deps.directory);
    const newest = timelines.at(-1);
    const base = newest?.bases.at(-1);
    if (newest === undefined) return;
    if (base?.check === null) await this.#check(newest, base);
    else if (isBaseDue(newest, this.#limits)) await this.#takeBase(base?.bytes ?? 0);
    else await this.#indexMissing(timelines);
  }

  async #indexMissing(timelines: readonly Timeline[]): Promise<void> {
    const followed = this.#followed;
    if (followed === null) return;
    for (const timeline of timelines.filter(({ number }) => number <= followed.timeline).reverse()) {
      const { number, facts } = timeline;
      const end = Math.max(
        lastIndexed(timeline),
        number === followed.timeline ? followed.after : facts.complete.seq,
      );
      for (const missing of missingIn(timeline, end).reverse()) {
        const job = { kind: 'indexMissing', timeline: number, missing } as const;
        if (await this.#index(job, `${number} ${missing.kind} ${missing.after}`, this.#deps.signal)) return;
      }
    }
  }

  /** Returns false if it is too early for another attempt. A failure does not stop the archive, so it is only logged. */
  async #index(job: ReaderJob, key: string, signal: AbortSignal): Promise<boolean> {
    const { directory, clock, log } = this.#deps;
    const retry = this.#retries.get(key);
    if (clock.now() < (retry?.at ?? 0)) return false;
    const failure = await runReader(directory, job, signal);
    if (failure === null) {
      this.#retries.delete(key);
      return true;
    }
    const pauseMs = Math.min(
      RETRY_MS.max,
      retry === undefined ? RETRY_MS.min : retry.pauseMs * RETRY_MS.factor,
    );
    this.#retries.set(key, { at: clock.now() + pauseMs, pauseMs });
    const text = `${asSentence(archiveErrors.LS_ARCHIVE_INDEX(failure))} The archive tries again in ${durationText(pauseMs)}`;
    log.write({ level: 'error', code: 'LS_ARCHIVE_INDEX', text });
    return true;
  }

  async #takeBase(expectedBytes: number): Promise<void> {
    const { receiver, signal, log } = this.#deps;
    const { writer } = receiver;
    if (writer === null) return;
    // Otherwise a server would send most of it again and again.
    await requireSpace(writer.path, expectedBytes);
    await writer.startSegment();
    const base = await receiver.fetchBase('next-base');
    if (base === null) return;
    const { last, epochs } = base.origin;
    while (receiver.writer === writer && writer.position.last.seq < last.seq)
      await sleep(POLL_MS, undefined, { signal });
    // The timeline may have ended meanwhile.
    if (receiver.writer !== writer || sharedEpochs(epochs, writer.position.epochs) < epochs.length)
      return platform.remove(base.path, { force: true });
    await writer.addBase(base);
    log.write({ level: 'info', text: `Took a base backup as of entry ${last.seq}` });
  }

  async #check({ number }: Timeline, base: Base): Promise<void> {
    const { directory, signal, clock, log } = this.#deps;
    const failure = await runReader(directory, { kind: 'verify', timeline: number, base: base.path }, signal);
    await writeJson(checkPath(base), { at: clock.wall(), failure });
    const text = `The test of a restore to entry ${base.seq} has`;
    log.write(
      failure === null
        ? { level: 'info', text: `${text} passed` }
        : { level: 'error', code: 'LS_ARCHIVE_CHECK', text: `${text} failed: ${failure}` },
    );
  }
}
