/**
 * A work queue of any length, which is processed in order. Each turn of the event loop does as much as its
 * budget allows: see `base/turns.ts`. The queue has two lanes that take turns, so that a few
 * items in one lane don't wait behind thousands in the other.
 */
import { turnsOf, type Clock, type TurnBudget, type Turns } from '../../base/index.ts';

export type WorkQueueDeps<T> = Readonly<{
  clock: Clock;
  budget: 'deliver' | 'read' | 'background';
  handle: (item: T) => void;
  /** Called when the queue is empty. */
  onEmpty?: () => void;
}>;

export type Lane = 'usual' | 'express';

export class WorkQueue<T> {
  readonly #deps: WorkQueueDeps<T>;
  readonly #lanes = { usual: new Set<T>(), express: new Set<T>() };
  readonly #turns: Turns;
  readonly #budget: TurnBudget;
  #isExpressFirst = false;

  constructor(deps: WorkQueueDeps<T>) {
    this.#deps = deps;
    this.#turns = turnsOf(deps.clock);
    this.#budget = this.#turns[deps.budget];
  }

  get size(): number {
    return this.#lanes.usual.size + this.#lanes.express.size;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  /** True if the budget for this turn is used up. The work in progress should then stop and be deferred. */
  get shouldYield(): boolean {
    return this.#budget.isSpent;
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
    this.#budget.charge(() => {
      for (const item of items)
        if (this.isEmpty && !this.shouldYield) this.#handle(item);
        else this.defer(item, lane);
    });
  }

  /** Adds the item at the end of its lane. It keeps its place if it is already in the queue. */
  defer(item: T, lane: Lane = 'usual'): void {
    if (!this.has(item)) this.#lanes[lane].add(item);
    this.#budget.later(this.#runTurn);
  }

  remove(item: T): void {
    this.#lanes.usual.delete(item);
    this.#lanes.express.delete(item);
  }

  clear(): void {
    this.#lanes.usual.clear();
    this.#lanes.express.clear();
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

  readonly #runTurn = (): void => {
    for (const item of this.#roundRobin()) {
      this.#handle(item);
      if (this.shouldYield) break;
    }
    if (this.isEmpty) this.#deps.onEmpty?.();
    else this.#budget.later(this.#runTurn);
  };

  #handle(item: T): void {
    this.#deps.handle(item);
    this.#turns.count(1);
  }
}
