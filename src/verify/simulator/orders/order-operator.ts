/**
 * An operator who moves, returns and deletes orders, and pauses their queue. Commands may overlap, and one without an
 * answer may or may not have taken effect.
 */
import { SERVERS } from '../../../base/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import { DEAD_ORDERS, ORDERS, PARKED, type Order, type OrderLog } from './order-log.ts';
import { ordersIn } from './order-places.ts';

const RETRY_MS = 500;
export const OPERATOR = 'ann';

export class OrderOperator {
  readonly #pair: SimPair;
  readonly #log: OrderLog;
  /** Stands for the pause that is wanted; null if none is. */
  #pause: object | null = null;

  constructor(pair: SimPair, log: OrderLog) {
    this.#pair = pair;
    this.#log = log;
  }

  /** The server that takes commands. It may not know yet that the other one has taken over. */
  get server(): ServerCore | null {
    const machines = SERVERS.map((name) => this.#pair.machines[name]);
    return machines.find(({ port, isFrozen }) => port.isOpen && !isFrozen)?.server ?? null;
  }

  /** Moves the chosen orders of a queue, or deletes them if `to` is null. */
  async change(queue: string, to: string | null, isChosen: (order: Order) => boolean): Promise<void> {
    const { server } = this;
    const view = server?.broker.queues.get(queue) ?? null;
    const chosen = view === null ? [] : ordersIn(this.#log, view).filter(({ order }) => isChosen(order));
    if (server === null || chosen.length === 0) return;
    for (const { order } of chosen) order[to === null ? 'mayBeDeleted' : 'mayBeMoved'] = true;
    const { queueMessages, broker } = server;
    // It names the operator for the trail.
    const tally = broker.trail
      ? queueMessages.startTally({ order: 'queue', why: '', by: OPERATOR })
      : undefined;
    const choice = { queue, numbers: chosen.map(({ number }) => number) };
    const task = queueMessages.change(to === null ? { type: 'delete' } : { type: 'move', to }, choice, tally);
    this.#log.count('commands without an answer');
    while (!task.isDone) await task.step();
    if (task.obstacle === 'interrupted') return;
    this.#log.count('commands without an answer', -1);
    this.#log.count(
      `orders ${to === null ? 'deleted' : queue === DEAD_ORDERS ? 'returned' : 'moved'}`,
      task.messages,
    );
    this.#log.count('orders left with a worker', task.held);
    if (task.obstacle === 'full') this.#log.count('moves stopped at a full queue');
    else if (to === null && task.held === 0)
      for (const { order, number } of chosen)
        if (view?.queue.get(number) !== null)
          this.#log.jms.events.reportViolation(`${order.message.id} is still in ${queue} after its deletion`);
  }

  pause(): void {
    const { server } = this;
    const pause = (this.#pause ??= {});
    server?.replication.pipeline.propose({ type: 'pauseQueue', name: ORDERS, isPaused: true }, (outcome) => {
      if (outcome.type !== 'applied' || this.#pause !== pause) return;
      this.#log.pausedAt ??= this.#pair.clock.now();
      this.#log.count('pauses');
    });
  }

  /** Repeats the command until it is confirmed. */
  resume(): void {
    if (this.#pause === null) return;
    this.#pause = this.#log.pausedAt = null;
    let isDone = false;
    const ask = (): void => {
      if (isDone || this.#pause !== null) return;
      this.server?.replication.pipeline.propose(
        { type: 'pauseQueue', name: ORDERS, isPaused: false },
        () => (isDone = true),
      );
      this.#pair.clock.after(RETRY_MS, ask);
    };
    ask();
  }

  /** Gives the workers the parked orders, and the good ones among the dead letters. */
  async returnAll(): Promise<void> {
    await this.change(PARKED, ORDERS, () => true);
    await this.change(DEAD_ORDERS, ORDERS, ({ flaw }) => flaw === null);
  }
}
