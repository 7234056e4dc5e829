/** Measures the flow of messages through the queues of forwards, and estimates when each queue will be full. */
import type { Cancel, Clock } from '../../../base/index.ts';
import type { Broker, DeclaredQueueView } from '../../../core/broker/index.ts';
import { CapacityForecast } from '../core/index.ts';

const MINUTE_MS = 60_000;

export type FlowMeterDeps = Readonly<{
  broker: Pick<Broker, 'queues' | 'space'>;
  clock: Clock;
  /** Returns the name of the queue in which the messages of a forward wait. */
  queueOf: (name: string) => string;
  /** By how many bytes the disks let a queue of this size grow. */
  spaceFor: (queueBytes: number) => number;
  /** The forwards by name, with the number of messages that each has sent. */
  sent: () => Iterable<readonly [name: string, sent: number]>;
}>;

export class FlowMeter {
  readonly #deps: FlowMeterDeps;
  readonly #forecasts = new Map<string, CapacityForecast>();
  /** How many messages each forward had sent a minute ago, and how many in the minute before that. */
  readonly #rates = new Map<string, Readonly<{ sent: number; perMinute: number }>>();
  #timer: Cancel = () => undefined;

  constructor(deps: FlowMeterDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#count();
  }

  stop(): void {
    this.#timer();
    this.#rates.clear();
  }

  /** Messages per second in the last minute. */
  rateOf(name: string): number {
    return (this.#rates.get(name)?.perMinute ?? 0) / 60;
  }

  /** Returns the time until the queue is full if the other system stays unreachable; null if it is not known. */
  timeUntilFullMs(name: string): number | null {
    const found = this.#declaredQueue(name);
    if (found === null) return null;
    const [{ queue }, bounds] = [found, this.#deps.broker.space.boundsOf(found)];
    const bytes = Math.min(bounds.bytes - queue.bytes, this.#deps.spaceFor(queue.bytes));
    const size = queue.length === 0 ? 0 : queue.bytes / queue.length;
    const messages = Math.min(bounds.messages - queue.length, size === 0 ? Infinity : bytes / size);
    return this.#forecasts.get(name)?.timeLeftMs(this.#deps.clock.now(), messages) ?? null;
  }

  /** Once a minute. */
  #count(): void {
    const { clock, sent } = this.#deps;
    const counts = new Map(sent());
    for (const known of [this.#forecasts, this.#rates])
      for (const name of known.keys()) if (!counts.has(name)) known.delete(name);
    for (const [name, count] of counts) {
      const queue = this.#declaredQueue(name)?.queue;
      const forecast = this.#forecasts.get(name) ?? new CapacityForecast();
      this.#forecasts.set(name, forecast);
      if (queue !== undefined) forecast.count(clock.now(), queue.next);
      // A forward that was removed and added again counts from 0.
      const perMinute = Math.max(0, count - (this.#rates.get(name)?.sent ?? count));
      this.#rates.set(name, { sent: count, perMinute });
    }
    this.#timer = clock.after(MINUTE_MS, () => this.#count());
  }

  #declaredQueue(name: string): DeclaredQueueView | null {
    return this.#deps.broker.queues.get(this.#deps.queueOf(name));
  }
}

const QUEUE_PREFIX = 'forward/';
/** The name of a forward's queue. */
export const forwardQueueName = (name: string): string => QUEUE_PREFIX + name;
