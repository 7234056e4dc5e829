/** Keeps the delivery bounds of a declared queue ahead of its deliveries, and lowers them after its last consumer. See delivery-bounds.ts. */
import { DEFAULT_PRIORITY } from '../operations/message.ts';
import type { AvailableMessage } from './dispatch-queue.ts';
import type { DispatchedQueue } from './dispatched-queue.ts';
import type { DispatcherContext, ScheduledDispatcher } from './dispatcher-context.ts';
import type { UnackedDelivery } from './unacked-deliveries.ts';

/** Delivery bounds stay for this long after the last consumer, because many programs open one for each message. */
const BOUNDS_KEPT_MS = 100;

export class BoundsKeeper {
  /** True from the moment that `admits` holds a message back until the next commit of the bounds. */
  isAwaited = false;
  readonly #owner: ScheduledDispatcher;
  readonly #queue: DispatchedQueue;
  readonly #context: DispatcherContext;
  /** The pair time at which to lower the bounds. Null: the next `lowerIfDue` sets it. */
  #lowersAt: number | null = Infinity;

  constructor(owner: ScheduledDispatcher, queue: DispatchedQueue, context: DispatcherContext) {
    this.#owner = owner;
    this.#queue = queue;
    this.#context = context;
  }

  /** Returns false if the message must wait for a commit of the bounds. */
  admits({ source, queued }: AvailableMessage<UnackedDelivery>): boolean {
    const isWithin =
      source.bounds?.admit(
        queued.number,
        queued.message.priority,
        source.queue.length - source.undelivered,
      ) !== false;
    const hasOp = source.bounds?.hasOp === true;
    if (hasOp) this.#context.hasOps(this.#owner);
    // A backlog would soon reach the bound.
    if (!isWithin || (hasOp && source.undelivered > 1)) this.#context.isCommitAwaited = true;
    this.isAwaited = !isWithin;
    return isWithin;
  }

  /** The bounds of an empty queue are committed with its next message at the latest, which then need not wait for them. */
  prepare(): void {
    const { bounds, queue } = this.#queue.source;
    this.#lowersAt = Infinity;
    if (queue.length === 0) bounds?.admit(queue.next, DEFAULT_PRIORITY, 0);
    if (bounds?.hasOp === true) this.#context.hasOps(this.#owner);
  }

  onLastConsumerLeft(): void {
    if (this.#context.tracking.fromSeq === null || this.#queue.declared === null) return;
    this.#lowersAt = null;
    this.#context.busy(this.#owner);
  }

  /** Returns the pair time (ms) at which to call it again; Infinity if there is no need. */
  lowerIfDue(now: number): number {
    if ((this.#lowersAt ??= now + BOUNDS_KEPT_MS) > now) return this.#lowersAt;
    this.#queue.source.bounds?.lower();
    this.#context.hasOps(this.#owner);
    return (this.#lowersAt = Infinity);
  }
}
