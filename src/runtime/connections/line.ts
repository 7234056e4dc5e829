/**
 * A work queue of any length, which is processed in order. Each turn of the event loop does a few milliseconds of
 * work, so heartbeats and other clients are handled in between. The queue has two lanes that take turns, so that a few
 * items in one lane don't wait behind thousands in the other.
 */
import type { Clock } from '../../base/index.ts';

/**
 * Maximum time for one kind of work in one turn. Its consequences, such as system calls, take about as long
 * again.
 */
const TURN_MS_MAX = 5;
/**
 * Reading the clock can take as long as a short packet. So only every fourth piece of work is timed, and
 * counts for four. Within a piece, only every sixteenth call of `shouldYield` reads the clock.
 */
const [TIMED_EACH, LOOK_EACH] = [4, 16] as const;

export type LineParts<T> = Readonly<{
  clock: Clock;
  act: (item: T) => void;
  /** Called when the queue is empty. */
  emptied?: () => void;
}>;

export type Lane = 'usual' | 'express';

export class Line<T> {
  readonly #parts: LineParts<T>;
  readonly #lanes = { usual: new Set<T>(), express: new Set<T>() };
  /** Time spent since the last turn for the queue. Short work needs no turn of its own. */
  #spentMs = 0;
  #isUnderWay = false;
  /** Start time of the work in progress; null if it is not timed. */
  #since: number | null = null;
  #isDue = false;
  #isExpressFirst = false;
  #pieces = 0;
  #asked = 0;

  constructor(parts: LineParts<T>) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#lanes.usual.size + this.#lanes.express.size === 0;
  }

  /** True if the time for this turn is used up. The work in progress should then stop and be deferred. */
  get isOver(): boolean {
    if (this.#spentMs >= TURN_MS_MAX) return true;
    this.#asked += 1;
    if (!this.#isUnderWay || this.#asked % LOOK_EACH !== 0) return false;
    this.#count(1);
    this.#since = this.#parts.clock.now();
    return this.#spentMs >= TURN_MS_MAX;
  }

  has(item: T): boolean {
    return !this.isEmpty && (this.#lanes.usual.has(item) || this.#lanes.express.has(item));
  }

  /**
   * Processes the item immediately if there is time and the queue is empty. Otherwise adds it to the queue.
   */
  take(item: T, lane?: Lane): void {
    this.takeAll([item], lane);
  }

  takeAll(items: readonly T[], lane?: Lane): void {
    this.#measured(() => {
      for (const item of items)
        if (this.isEmpty && !this.isOver) this.#parts.act(item);
        else this.putOff(item, lane);
    });
  }

  /** Adds the item at the end of its lane. It keeps its place if it is already in the queue. */
  putOff(item: T, lane: Lane = 'usual'): void {
    if (!this.has(item)) this.#lanes[lane].add(item);
    this.#goOnSoon();
  }

  drop(item: T): void {
    this.#lanes.usual.delete(item);
    this.#lanes.express.delete(item);
  }

  clear(): void {
    this.#lanes.usual.clear();
    this.#lanes.express.clear();
  }

  #goOnSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#parts.clock.soon(() => this.#goOn());
  }

  /** Takes items from both lanes in turn, until they are empty. */
  *#inTurn(): Generator<T> {
    const lanes = [this.#lanes.usual.values(), this.#lanes.express.values()];
    // The lanes also take turns in being first, because one item can use up a turn.
    if ((this.#isExpressFirst = !this.#isExpressFirst)) lanes.reverse();
    for (let lane = lanes.shift(); lane !== undefined; lane = lanes.shift()) {
      const next = lane.next();
      if (next.done === true) continue;
      lanes.push(lane);
      this.drop(next.value);
      yield next.value;
    }
  }

  #goOn(): void {
    this.#isDue = false;
    this.#spentMs = 0;
    this.#measured(() => {
      for (const item of this.#inTurn()) {
        this.#parts.act(item);
        if (this.isOver) break;
      }
    });
    if (this.isEmpty) this.#parts.emptied?.();
    else this.#goOnSoon();
  }

  #measured(work: () => void): void {
    // Nested work is part of the outer piece.
    if (this.#isUnderWay) return work();
    this.#isUnderWay = true;
    this.#pieces += 1;
    const began = this.#pieces % TIMED_EACH === 0 ? this.#parts.clock.now() : null;
    this.#since = began;
    try {
      work();
    } finally {
      this.#count(this.#since === began ? TIMED_EACH : 1);
      this.#since = null;
      this.#isUnderWay = false;
    }
  }

  /** Adds the time since the work in progress started. */
  #count(times: number): void {
    if (this.#since !== null) this.#spentMs += times * (this.#parts.clock.now() - this.#since);
  }
}
