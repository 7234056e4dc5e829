/** Wakes the dispatch of queued messages when a delayed message is due, or a cursor must go on searching. */
import { turnsOf, type Cancel } from '../../base/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';

/** A longer delay takes several timers. */
const WAIT_MS_MAX = 3_600_000;

export class DispatchTimer implements BrokerPlugin {
  readonly #context: ConnectionContext;
  /** Pair time (ms) for which the timer is set. */
  #setFor = Infinity;
  #cancel: Cancel = () => undefined;

  constructor(context: ConnectionContext) {
    this.#context = context;
  }

  delivered(): void {
    const { broker, clock, pairClock, isDraining } = this.#context;
    const { wakeAt } = broker.groupDispatch;
    if (wakeAt >= this.#setFor || isDraining()) return;
    this.end();
    this.#setFor = wakeAt;
    const waitMs = Math.min(wakeAt - pairClock.now(), WAIT_MS_MAX);
    if (waitMs > 0) {
      this.#cancel = clock.after(waitMs, () => this.#wake());
      return;
    }
    let isCancelled = false;
    this.#cancel = () => void (isCancelled = true);
    turnsOf(clock).deliver.later(() => {
      if (!isCancelled) this.#wake();
    });
  }

  undrained(): void {
    // Nothing was dispatched during the drain.
    this.end();
    this.#setFor = 0;
    this.#cancel = this.#context.clock.after(0, () => this.#wake());
  }

  end(): void {
    this.#cancel();
    this.#setFor = Infinity;
  }

  #wake(): void {
    const { broker, pairClock } = this.#context;
    this.#setFor = Infinity;
    broker.groupDispatch.wake(pairClock.now());
    this.delivered();
  }
}
