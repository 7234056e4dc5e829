/**
 * The depth and traffic of each queue in the last hour and day, for charts. It is only in memory: 2.5 KB for each queue
 * that has had a message in that time. Every value only rises during its interval, so two copies merge by their maximum.
 */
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
/** A slot has the highest depth, and the messages that were received, acknowledged and redelivered. */
const WIDTH = 4;
/** Further queues have no history until others have had no message for a day. */
export const HISTORY_QUEUES_MAX = 12_000;
/** No queue has this name. Its `received` counts the milliseconds in which a server has measured. */
const MEASURED = '';

/** `at`: pair time (ms) of its last change. The rings end with the intervals of that time. */
type Series = { at: number; readonly values: Float32Array };

/** For each ring, the values of its newest intervals, newest first. */
export type SeriesCopy = readonly [name: string, at: number, rings: readonly (readonly number[])[]];

/** `at`: the start of the interval. The counts are per second. */
export type HistoryPoint = QueueCounts & Readonly<{ at: number; messages: number }>;

const intervalOf = ({ everyMs }: Ring, at: number): number => Math.floor(at / everyMs);
const offsetOf = ({ first, length }: Ring, interval: number): number =>
  (first + (((interval % length) + length) % length)) * WIDTH;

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
    const series = messages + received + acknowledged === 0 ? null : this.#advance(name, at);
    if (series === null) return;
    const added = [messages, received, acknowledged, redelivered];
    for (const ring of RINGS) {
      const slot = slotOf(series, ring, intervalOf(ring, at));
      slot.forEach((old, n) => (slot[n] = n === 0 ? Math.max(old, messages) : old + (added[n] ?? 0)));
    }
  }

  /** Call this after all queues were added. `ms`: the time that their counts cover. */
  addMeasured(at: number, ms: number): void {
    this.add(MEASURED, at, 0, { received: ms, acknowledged: 0, redelivered: 0 });
  }

  /** Oldest first. Leaves out the intervals in which no server has measured. */
  pointsOf(name: string, range: HistoryRange, now: number): HistoryPoint[] {
    const ring = HISTORY_RANGES[range];
    const [measured, series] = [this.#series.get(MEASURED), this.#series.get(name)];
    if (measured === undefined || (series === undefined && this.#isFull)) return [];
    return Array.from({ length: ring.length }, (_, n) => intervalOf(ring, now) - ring.length + 1 + n).flatMap(
      (interval) => {
        const [, ms = 0] = slotOf(measured, ring, interval);
        if (ms === 0) return [];
        const [messages = 0, ...counts] = series === undefined ? [] : slotOf(series, ring, interval);
        const [received = 0, acknowledged = 0, redelivered = 0] = counts.map(
          (count) => Math.round((count * 1e6) / ms) / 1_000,
        );
        return [{ at: interval * ring.everyMs, messages, received, acknowledged, redelivered }];
      },
    );
  }

  /** Forgets the queues that no longer exist, or have had no message for a day. */
  *prune(now: number, exists: (name: string) => boolean): SlicedWork<void> {
    for (const [name, { at }] of this.#series) {
      if (now - at > DAY_MS || (name !== MEASURED && !exists(name))) this.#series.delete(name);
      yield;
    }
  }

  /** Returns the intervals from `since` on, for the other server. Null stands for a queue without a change. */
  *copies(since: number): Generator<SeriesCopy | null, void> {
    for (const [name, series] of this.#series)
      yield series.at < since ? null : [name, series.at, RINGS.map((ring) => newestOf(series, ring, since))];
  }

  merge([name, at, rings]: SeriesCopy): void {
    const series = this.#advance(name, at);
    if (series === null) return;
    for (const [index, ring] of RINGS.entries()) {
      const values = rings[index] ?? [];
      for (let age = 0; age * WIDTH < values.length; age += 1) {
        const slot = slotOf(series, ring, intervalOf(ring, at) - age);
        slot.forEach((old, n) => (slot[n] = Math.max(old, values[age * WIDTH + n] ?? 0)));
      }
    }
  }

  get #isFull(): boolean {
    return this.#series.size > HISTORY_QUEUES_MAX;
  }

  /** Empties the slots that the intervals up to `at` reuse. Returns null if there are too many queues. */
  #advance(name: string, at: number): Series | null {
    let series = this.#series.get(name);
    if (series === undefined && this.#isFull && name !== MEASURED) return null;
    if (series === undefined)
      this.#series.set(name, (series = { at, values: new Float32Array(SLOTS * WIDTH) }));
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

function newestOf(series: Series, ring: Ring, since: number): number[] {
  const last = intervalOf(ring, series.at);
  const values: number[] = [];
  for (let age = 0; age < ring.length && last - age >= intervalOf(ring, since); age += 1)
    values.push(...slotOf(series, ring, last - age));
  return values.slice(0, values.findLastIndex((value) => value > 0) + 1);
}
