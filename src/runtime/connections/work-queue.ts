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
const [TIMED_EACH, CLOCK_READ_EACH] = [4, 16] as const;

export type WorkQueueDeps<T> = Readonly<{
  clock: Clock;
  handle: (item: T) => void;
  /** Called when the queue is empty. */
  onEmpty?: () => void;
  /** Returns true, once, after a step that may have taken much longer than most. The turn then ends. */
  wasCostly?: () => boolean;
}>;

export type Lane = 'usual' | 'express';

export class WorkQueue<T> {
  readonly #deps: WorkQueueDeps<T>;
  readonly #lanes = { usual: new Set<T>(), express: new Set<T>() };
  /** Time spent since the last turn for the queue. Short work needs no turn of its own. */
  #spentMs = 0;
  #isRunning = false;
  /** Start time of the work in progress; null if it is not timed. */
  #since: number | null = null;
  #isScheduled = false;
  #isExpressFirst = false;
  #pieces = 0;
  #yieldChecks = 0;

  constructor(deps: WorkQueueDeps<T>) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#lanes.usual.size + this.#lanes.express.size === 0;
  }

  /** True if the time for this turn is used up. The work in progress should then stop and be deferred. */
  get shouldYield(): boolean {
    if (this.#isRunning && this.#deps.wasCostly?.() === true) this.#spentMs = TURN_MS_MAX;
    if (this.#spentMs >= TURN_MS_MAX) return true;
    this.#yieldChecks += 1;
    if (!this.#isRunning || this.#yieldChecks % CLOCK_READ_EACH !== 0) return false;
    this.#count(1);
    this.#since = this.#deps.clock.now();
    return this.#spentMs >= TURN_MS_MAX;
  }

  has(item: T): boolean {
    return !this.isEmpty && (this.#lanes.usual.has(item) || this.#lanes.express.has(item));
  }

  /**
   * Processes the item immediately if there is time and the queue is empty. Otherwise adds it to the queue.
   */
  submit(item: T, lane?: Lane): void {
    this.submitAll([item], lane);
  }

  submitAll(items: readonly T[], lane?: Lane): void {
    this.#measured(() => {
      for (const item of items)
        if (this.isEmpty && !this.shouldYield) this.#deps.handle(item);
        else this.defer(item, lane);
    });
  }

  /** Adds the item at the end of its lane. It keeps its place if it is already in the queue. */
  defer(item: T, lane: Lane = 'usual'): void {
    if (!this.has(item)) this.#lanes[lane].add(item);
    this.#schedule();
  }

  remove(item: T): void {
    this.#lanes.usual.delete(item);
    this.#lanes.express.delete(item);
  }

  clear(): void {
    this.#lanes.usual.clear();
    this.#lanes.express.clear();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#deps.clock.soon(() => this.#runTurn());
  }

  /** Takes items from both lanes in turn, until they are empty. */
  *#roundRobin(): Generator<T> {
    const lanes = [this.#lanes.usual.values(), this.#lanes.express.values()];
    // The lanes also take turns in being first, because one item can use up a turn.
    if ((this.#isExpressFirst = !this.#isExpressFirst)) lanes.reverse();
    for (let lane = lanes.shift(); lane !== undefined; lane = lanes.shift()) {
      const next = lane.next();
      if (next.done === true) continue;
      lanes.push(lane);
      this.remove(next.value);
      yield next.value;
    }
  }

  #runTurn(): void {
    this.#isScheduled = false;
    this.#spentMs = 0;
    this.#measured(() => {
      for (const item of this.#roundRobin()) {
        this.#deps.handle(item);
        if (this.shouldYield) break;
      }
    });
    if (this.isEmpty) this.#deps.onEmpty?.();
    else this.#schedule();
  }

  #measured(work: () => void): void {
    // Nested work is part of the outer piece.
    if (this.#isRunning) return work();
    this.#isRunning = true;
    this.#pieces += 1;
    const began = this.#pieces % TIMED_EACH === 0 ? this.#deps.clock.now() : null;
    this.#since = began;
    try {
      work();
    } finally {
      this.#count(this.#since === began ? TIMED_EACH : 1);
      this.#since = null;
      this.#isRunning = false;
    }
  }

  /** Adds the time since the work in progress started. */
  #count(times: number): void {
    if (this.#since !== null) this.#spentMs += times * (this.#deps.clock.now() - this.#since);
  }
}
