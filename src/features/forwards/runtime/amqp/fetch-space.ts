/**
 * How many messages a forward may fetch. One that can't be stored goes back when the connection ends, and brokers drop a
 * message after some returns. Its size is known only when it has arrived, so each is expected to be as large as the largest
 * recent one. If one does not fit all the same, both servers remember that, and take it again only when it does.
 */
import { sourceQueueOf } from '../../../../base/index.ts';
import type { Broker } from '../../../../core/broker/index.ts';
import type { StoredForwardState } from '../forward-metadata.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';

/** A size counts for at least this many messages. */
const RECENT = 1_000;

type Queues = Pick<Broker, 'queues' | 'queue' | 'space'>;

export class FetchSpace {
  readonly #broker: Queues;
  readonly #metadata: ForwardLinkDeps['metadata'];
  readonly #queue: string;
  #awaited: StoredForwardState['awaited'];
  /** The largest sizes in this run of `RECENT` messages, and in the one before. */
  #largest = 0;
  #before: number;
  #count = 0;
  #awaitedAt = 0;

  constructor(broker: Queues, metadata: ForwardLinkDeps['metadata'], queue: string) {
    const { bytes = 0, length = 0 } = broker.queues.get(queue)?.queue ?? {};
    this.#broker = broker;
    this.#metadata = metadata;
    this.#queue = queue;
    this.#awaited = metadata.content.awaited;
    this.#before = this.#awaited?.queue === queue ? this.#awaited.bytes : bytes / Math.max(length, 1);
  }

  /** Returns the number of messages, or the name of a queue that is full. */
  get(): number | string {
    const awaited = this.#awaited;
    if (
      awaited !== undefined &&
      sourceQueueOf(awaited.queue) === this.#queue &&
      this.#fitting(awaited.queue, awaited.bytes) <= 0
    )
      return awaited.queue;
    const fitting = this.#fitting(this.#queue, Math.max(this.#largest, this.#before));
    return fitting > 0 ? fitting : this.#queue;
  }

  onArrived(bytes: number): void {
    if ((this.#count += 1) % RECENT === 0) [this.#before, this.#largest] = [this.#largest, 0];
    // A larger one becomes a dead letter.
    if (bytes <= (this.#broker.queues.get(this.#queue)?.settings.bounds.bytes ?? 0))
      this.#largest = Math.max(this.#largest, bytes);
  }

  /** `queue`: that of the forward, or its dead letters. */
  onFull(queue: string, size: number): void {
    const bytes = Math.max(size, this.#largest);
    if (this.#awaited?.queue !== queue || this.#awaited.bytes < bytes) this.#remember({ queue, bytes });
  }

  onStored(bytes: number): void {
    // Another consumer may have taken the awaited message.
    if (
      this.#awaited !== undefined &&
      (bytes >= this.#awaited.bytes || this.#count > this.#awaitedAt + RECENT)
    )
      this.#remember(undefined);
  }

  #remember(awaited: StoredForwardState['awaited']): void {
    this.#awaited = awaited;
    this.#awaitedAt = this.#count;
    void this.#metadata.update({ awaited });
  }

  #fitting(name: string, size: number): number {
    const found = this.#broker.queues.get(name);
    if (found === null) return Infinity;
    const target = this.#broker.queue(name);
    if (target !== null && this.#broker.space.isBlocked(target)) return 0;
    const [{ queue }, { bounds }] = [found, found.settings];
    const bySize = Math.floor((bounds.bytes - queue.bytes) / Math.min(Math.max(size, 1), bounds.bytes));
    return Math.min(bounds.messages - queue.length, bySize);
  }
}
