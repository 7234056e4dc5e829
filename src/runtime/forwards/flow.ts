/** Measures the flow of messages through the queues of forwards, and estimates when each queue will be full. */
import type { Cancel, Clock } from '../../base/index.ts';
import type { Broker, QueueSight } from '../../core/broker/index.ts';
import { RoomForecast } from '../../core/forwards/index.ts';

const MINUTE_MS = 60_000;

export type FlowParts = Readonly<{
  broker: Pick<Broker, 'queues'>;
  clock: Clock;
  /** By how many bytes the disks let a queue of this size grow. */
  roomFor: (queueBytes: number) => number;
  /** The forwards by name, with the number of messages that each has sent. */
  sent: () => Iterable<readonly [name: string, sent: number]>;
}>;

export class Flow {
  readonly #parts: FlowParts;
  readonly #forecasts = new Map<string, RoomForecast>();
  /** How many messages each forward had sent a minute ago, and how many in the minute before that. */
  readonly #rates = new Map<string, Readonly<{ sent: number; perMinute: number }>>();
  #timer: Cancel = () => undefined;

  constructor(parts: FlowParts) {
    this.#parts = parts;
  }

  begin(): void {
    this.#count();
  }

  end(): void {
    this.#timer();
    this.#rates.clear();
  }

  /** Messages per second in the last minute. */
  rateOf(name: string): number {
    return (this.#rates.get(name)?.perMinute ?? 0) / 60;
  }

  /** Returns the time until the queue is full if the other system stays unreachable; null if it is not known. */
  roomMs(name: string): number | null {
    const found = this.#queueOf(name);
    if (found === null) return null;
    const { terms, queue } = found;
    const bytes = Math.min(terms.bounds.bytes - queue.bytes, this.#parts.roomFor(queue.bytes));
    const size = queue.length === 0 ? 0 : queue.bytes / queue.length;
    const messages = Math.min(terms.bounds.messages - queue.length, size === 0 ? Infinity : bytes / size);
    return this.#forecasts.get(name)?.leftMs(this.#parts.clock.now(), messages) ?? null;
  }

  /** Once a minute. */
  #count(): void {
    const { clock, sent } = this.#parts;
    for (const [name, count] of sent()) {
      const queue = this.#queueOf(name)?.queue;
      const forecast = this.#forecasts.get(name) ?? new RoomForecast();
      this.#forecasts.set(name, forecast);
      if (queue !== undefined) forecast.count(clock.now(), queue.next);
      this.#rates.set(name, { sent: count, perMinute: count - (this.#rates.get(name)?.sent ?? count) });
    }
    this.#timer = clock.after(MINUTE_MS, () => this.#count());
  }

  #queueOf(name: string): QueueSight | null {
    return this.#parts.broker.queues.get(queueOf(name));
  }
}

const QUEUE_PREFIX = 'forward/';
/** The name of a forward's queue. */
export const queueOf = (name: string): string => QUEUE_PREFIX + name;
