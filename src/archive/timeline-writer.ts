/** Appends to the newest timeline. A segment is never written again after a start or a failure, so closed files don't change. */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { Mutex } from '../base/index.ts';
import { positionAfter, type Entry, type JournalPosition } from '../core/replication/index.ts';
import { Segment } from '../io/journal/index.ts';
import { makePrivateDirectory, renameDurably, platform } from '../io/platform/index.ts';
import {
  baseName,
  completeWith,
  FACTS_FILE,
  requireSpace,
  timelinePath,
  UNFINISHED,
  writeJson,
  type Timeline,
  type TimelineFacts,
} from './directory.ts';
import { endOf } from './read-entries.ts';

/** A complete backup that is not yet part of a timeline. */
export type NewBase = Readonly<{ path: string; origin: JournalPosition; at: number }>;

/** An entry belongs to another history than the timeline. */
export class MismatchError extends Error {}

export class TimelineWriter {
  readonly path: string;
  /** After the last entry that is synced. */
  position: JournalPosition;
  facts: TimelineFacts;
  readonly #segmentBytes: number;
  readonly #mutex = new Mutex();
  #segment: Segment | null = null;

  private constructor(
    { path, facts }: Pick<Timeline, 'path' | 'facts'>,
    position: JournalPosition,
    segmentBytes: number,
  ) {
    this.path = path;
    this.facts = facts;
    this.position = position;
    this.#segmentBytes = segmentBytes;
  }

  /** Continues after the last entry that can be read. Returns null if the timeline can't be continued. */
  static async open(timeline: Timeline, segmentBytes: number): Promise<TimelineWriter | null> {
    const position = await endOf(timeline);
    const base = timeline.bases.findLast(({ seq }) => seq <= (position?.last.seq ?? -1));
    if (position === null || base === undefined) return null;
    // A killed process may have left entries that are only in the cache.
    for (const { path } of timeline.segments.slice(-1)) {
      const file = await open(path, 'r+');
      await file.sync().finally(() => file.close());
    }
    const { facts } = timeline;
    const complete = facts.complete.seq <= position.last.seq ? facts.complete : completeWith(base);
    return new TimelineWriter({ ...timeline, facts: { ...facts, complete } }, position, segmentBytes);
  }

  /** The timeline appears whole, or not at all. */
  static async create(
    directory: string,
    { number, facts }: Pick<Timeline, 'number' | 'facts'>,
    base: NewBase,
    segmentBytes: number,
  ): Promise<TimelineWriter> {
    const path = timelinePath(directory, number);
    const unfinished = path + UNFINISHED;
    await platform.remove(unfinished, { recursive: true, force: true });
    await makePrivateDirectory(unfinished);
    await (await Segment.create(unfinished, base.origin, null)).close();
    await writeJson(join(unfinished, FACTS_FILE), facts);
    await renameDurably(base.path, join(unfinished, baseName(base.origin.last.seq, base.at)));
    await renameDurably(unfinished, path);
    return new TimelineWriter({ path, facts }, base.origin, segmentBytes);
  }

  /** Rejects with `MismatchError` before it writes anything. */
  append(entries: readonly Entry[]): Promise<void> {
    return this.#mutex.run(async () => {
      const end = entries.reduce((position, entry) => {
        const next = positionAfter(position, entry);
        if (typeof next === 'string') throw new MismatchError(next);
        return next;
      }, this.position);
      const bytes = Buffer.concat(entries.map((entry) => entry.bytes));
      await requireSpace(this.path, bytes.length);
      const segment =
        this.#segment !== null && this.#segment.end < this.#segmentBytes
          ? this.#segment
          : await this.#nextSegment();
      await segment.write(bytes, false).catch(async (error: unknown) => {
        await this.#closeSegment();
        throw error;
      });
      for (const entry of entries) segment.recordEntry(entry);
      this.position = end;
    });
  }

  /** Only whole segments are deleted, so each base backup gets a new one. */
  async startSegment(): Promise<void> {
    await this.#mutex.run(() => this.#nextSegment());
  }

  /** The entries must have reached it. */
  addBase({ path, origin, at }: NewBase): Promise<void> {
    return renameDurably(path, join(this.path, baseName(origin.last.seq, at)));
  }

  update(change: Partial<TimelineFacts>): Promise<void> {
    this.facts = { ...this.facts, ...change };
    return this.#mutex.run(() => writeJson(join(this.path, FACTS_FILE), this.facts));
  }

  close(): Promise<void> {
    return this.#mutex.run(() => this.#closeSegment());
  }

  /** It replaces a segment that has no entry. */
  async #nextSegment(): Promise<Segment> {
    await this.#closeSegment();
    return (this.#segment = await Segment.create(this.path, this.position, null));
  }

  async #closeSegment(): Promise<void> {
    const segment = this.#segment;
    this.#segment = null;
    await segment?.close();
  }
}
