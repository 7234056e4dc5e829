/**
 * The depth and traffic of the pair and of each queue in the last hour and day. It takes 2.5 KB of memory for each queue
 * that has had a message in that time. Every value only rises during its interval, so two copies merge by their maximum.
 */
import * as z from 'zod';
import type { SlicedWork } from '../../base/index.ts';
import type { QueueCounts } from '../../reports/index.ts';

/** Each is a ring of `length` intervals, which starts at the slot `first`. */
export const HISTORY_RANGES = {
  hour: { everyMs: 60_000, length: 60, first: 0 },
  day: { everyMs: 900_000, length: 96, first: 60 },
} as const;
export type HistoryRange = keyof typeof HISTORY_RANGES;
type Ring = (typeof HISTORY_RANGES)[HistoryRange];

const RINGS = Object.values(HISTORY_RANGES);
const SLOTS = RINGS.reduce((sum, { length }) => sum + length, 0);
const DAY_MS = 86_400_000;
/** A series that is further ahead comes from a wrong clock. It would have no slots for the present. */
const AHEAD_MS_MAX = 600_000;
/** A slot has a highest value and three sums. For a queue: the depth; the messages received, acknowledged and redelivered. */
const WIDTH = 4;
/** Further queues have no history until others have had no message for a day. */
export const HISTORY_QUEUES_MAX = 12_000;
/** No queue has these names. The first sum of this one counts the milliseconds in which a server has measured. */
const MEASURED = '';
/** The pair's series count their own milliseconds, because the last release measures only queues. */
const [PAIR_MESSAGES, PAIR_BYTES] = ['\0 messages', '\0 bytes'] as const;
const NOT_QUEUES: readonly string[] = [MEASURED, PAIR_MESSAGES, PAIR_BYTES];

/**
 * `at`: pair time (ms) of its last change. The rings end with the intervals of that time.
 * `unsavedSince`: the earliest time whose intervals have changed since `unsaved` returned them.
 */
type Series = { at: number; unsavedSince: number; readonly values: Float32Array };

/** The name, `at`, and for each ring the values of its newest intervals, newest first. */
export const seriesCopySchema = z.tuple([z.string(), z.number(), z.array(z.array(z.number()))]);
export type SeriesCopy = z.infer<typeof seriesCopySchema>;

/** `at`: the start of the interval. The counts are per second. */
export type HistoryPoint = QueueCounts & Readonly<{ at: number; messages: number }>;

export type PairCounts = Readonly<Record<'received' | 'delivered' | 'bytesIn' | 'bytesOut', number>>;
type PairLevels = Readonly<Record<'queued' | 'clients', number>>;
/** `at`: the start of the interval. The counts are per second, and the levels are the highest. */
export type PairPoint = PairCounts & PairLevels & Readonly<{ at: number }>;

const perSecond = (count: number, ms: number): number => Math.round((count * 1e6) / ms) / 1_000;

const intervalOf = ({ everyMs }: Ring, at: number): number => Math.floor(at / everyMs);
const offsetOf = ({ first, length }: Ring, interval: number): number =>
  (first + (((interval % length) + length) % length)) * WIDTH;

/** Oldest first. */
const intervalsUpTo = (ring: Ring, now: number): number[] =>
  Array.from({ length: ring.length }, (_, n) => intervalOf(ring, now) - ring.length + 1 + n);

/** Returns a view, which is empty if the ring does not have that interval. */
function slotOf({ at, values }: Series, ring: Ring, interval: number): Float32Array {
  const age = intervalOf(ring, at) - interval;
  const offset = offsetOf(ring, interval);
  return values.subarray(offset, age < 0 || age >= ring.length ? offset : offset + WIDTH);
}

export class QueueHistory {
  readonly #series = new Map<string, Series>();

  add(
    name: string,
    at: number,
    messages: number,
    { received, acknowledged, redelivered }: QueueCounts,
  ): void {
    if (messages + received + acknowledged > 0)
      this.#add(name, at, [messages, received, acknowledged, redelivered]);
  }

  /** Call this after all queues were added. `ms`: the time that their counts cover. */
  addMeasured(at: number, ms: number): void {
    this.#add(MEASURED, at, [0, ms]);
  }

  addPair(at: number, ms: number, { queued, clients }: PairLevels, counts: PairCounts): void {
    this.#add(PAIR_MESSAGES, at, [queued, counts.received, counts.delivered, ms]);
    this.#add(PAIR_BYTES, at, [clients, counts.bytesIn, counts.bytesOut]);
  }

  /** Oldest first. Leaves out the intervals in which no server has measured. */
  pointsOf(name: string, range: HistoryRange, now: number): HistoryPoint[] {
    const ring = HISTORY_RANGES[range];
    if (!this.#series.has(name) && this.#isFull) return [];
    return intervalsUpTo(ring, now).flatMap((interval) => {
      const [, ms = 0] = this.#slot(MEASURED, ring, interval);
      if (ms === 0) return [];
      const [messages = 0, ...counts] = this.#slot(name, ring, interval);
      const [received = 0, acknowledged = 0, redelivered = 0] = counts.map((count) => perSecond(count, ms));
      return [{ at: interval * ring.everyMs, messages, received, acknowledged, redelivered }];
    });
  }

  /** As `pointsOf`. */
  pairPoints(range: HistoryRange, now: number): PairPoint[] {
    const ring = HISTORY_RANGES[range];
    return intervalsUpTo(ring, now).flatMap((interval) => {
      const [queued = 0, received = 0, delivered = 0, ms = 0] = this.#slot(PAIR_MESSAGES, ring, interval);
      const [clients = 0, bytesIn = 0, bytesOut = 0] = this.#slot(PAIR_BYTES, ring, interval);
      if (ms === 0) return [];
      return {
        ...{ at: interval * ring.everyMs, queued, clients },
        ...{ received: perSecond(received, ms), delivered: perSecond(delivered, ms) },
        ...{ bytesIn: perSecond(bytesIn, ms), bytesOut: perSecond(bytesOut, ms) },
      };
    });
  }

  /** Forgets the queues that no longer exist, or have had no message for a day. */
  *prune(now: number, exists: (name: string) => boolean): SlicedWork<void> {
    for (const [name, { at }] of this.#series) {
      const isGone = !NOT_QUEUES.includes(name) && !exists(name);
      if (isGone || now - at > DAY_MS || at - now > AHEAD_MS_MAX) this.#series.delete(name);
      yield;
    }
  }

  /** Returns the intervals from `since` on, for the other server. Null stands for a queue without a change. */
  *copies(since: number): Generator<SeriesCopy | null, void> {
    for (const [name, series] of this.#series) yield series.at < since ? null : copyOf(name, series, since);
  }

  /** The same for the file: `all` intervals, or those that have `changed` since the last call. */
  *unsaved(which: 'all' | 'changed'): Generator<SeriesCopy | null, void> {
    for (const [name, series] of this.#series) {
      const since = which === 'all' ? 0 : series.unsavedSince;
      series.unsavedSince = Infinity;
      yield since === Infinity ? null : copyOf(name, series, since);
    }
  }

  merge([name, at, rings]: SeriesCopy): void {
    const series = this.#advance(name, at);
    if (series === null) return;
    for (const [index, ring] of RINGS.entries()) {
      const values = rings[index] ?? [];
      for (let age = 0; age * WIDTH < values.length; age += 1) {
        const interval = intervalOf(ring, at) - age;
        const slot = slotOf(series, ring, interval);
        slot.forEach((old, n) => {
          const value = values[age * WIDTH + n] ?? 0;
          if (value <= old) return;
          slot[n] = value;
          series.unsavedSince = Math.min(series.unsavedSince, at, (interval + 1) * ring.everyMs - 1);
        });
      }
    }
  }

  #add(name: string, at: number, added: readonly number[]): void {
    const series = this.#advance(name, at);
    if (series === null) return;
    series.unsavedSince = Math.min(series.unsavedSince, at);
    for (const ring of RINGS) {
      const slot = slotOf(series, ring, intervalOf(ring, at));
      slot.forEach((old, n) => (slot[n] = n === 0 ? Math.max(old, added[n] ?? 0) : old + (added[n] ?? 0)));
    }
  }

  #slot(name: string, ring: Ring, interval: number): Iterable<number> {
    const series = this.#series.get(name);
    return series === undefined ? [] : slotOf(series, ring, interval);
  }

  get #isFull(): boolean {
    return this.#series.size >= HISTORY_QUEUES_MAX + NOT_QUEUES.length;
  }

  /** Empties the slots that the intervals up to `at` reuse. Returns null if there are too many queues. */
  #advance(name: string, at: number): Series | null {
    let series = this.#series.get(name);
    if (series === undefined && this.#isFull && !NOT_QUEUES.includes(name)) return null;
    if (series === undefined)
      this.#series.set(
        name,
        (series = { at, unsavedSince: Infinity, values: new Float32Array(SLOTS * WIDTH) }),
      );
    const before = series.at;
    series.at = Math.max(before, at);
    for (const ring of RINGS) {
      const last = intervalOf(ring, at);
      for (
        let interval = Math.max(intervalOf(ring, before), last - ring.length) + 1;
        interval <= last;
        interval += 1
      )
        slotOf(series, ring, interval).fill(0);
    }
    return series;
  }
}

const copyOf = (name: string, series: Series, since: number): SeriesCopy => [
  name,
  series.at,
  RINGS.map((ring) => newestOf(series, ring, since)),
];

function newestOf(series: Series, ring: Ring, since: number): number[] {
  const last = intervalOf(ring, series.at);
  const values: number[] = [];
  for (let age = 0; age < ring.length && last - age >= intervalOf(ring, since); age += 1)
    values.push(...slotOf(series, ring, last - age));
  return values.slice(0, values.findLastIndex((value) => value > 0) + 1);
}
