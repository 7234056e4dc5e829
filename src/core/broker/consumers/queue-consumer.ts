/**
 * A consumer of one queue or topic that has no MQTT session, such as an AMQP link: what its protocol supplies and may
 * call. Only the active server knows consumers.
 *
 * No method sends or proposes anything. The delivery loop follows by itself: it dispatches messages, proposes the
 * acknowledgements and failures, and calls `onReady`.
 */
import type { Message } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { HasActor } from '../operations/trail-notes.ts';
import type { ConsumerClient, DeliveryMemory } from '../queues/consumer-capacity.ts';
import type { Fault, LostConsumer, RejectionKind, UnackedDelivery } from '../queues/unacked-deliveries.ts';

export type ConsumerOptions = Readonly<{
  /** Shown to operators as a reader of the queue. */
  clientId: string;
  client?: ConsumerClient;
  /** For the trail. */
  identity?: HasActor;
  /**
   * `acknowledge`: a message stays queued until its outcome. `presettled`: `take` returns it when its removal is
   * committed. `browse`: it gets each message once and removes none.
   */
  mode: 'acknowledge' | 'presettled' | 'browse';
  /** True if the queue can have no other consumer meanwhile, so that its message groups need not be remembered. */
  isExclusive?: boolean;
  /** True if no message may pass one that it has failed on, as long as the queue has only one consumer. */
  expectsOrder?: boolean;
  /** See `Consumer`. */
  isSingleActive?: boolean;
  isSole?: boolean;
  isPolling?: boolean;
  obeysPrefetchMax?: boolean;
  takesDirect?: () => boolean;
  /** Number of further messages that could be sent now; 0 while the socket or the session window takes none. */
  credit: () => number;
  /** False if the message is larger than the client accepts. It then waits for another consumer. */
  fits: (message: Message) => boolean;
  /** Without it, the messages that `take` has yet to return have a fixed limit. */
  memory?: DeliveryMemory;
  /** `take` has a message, or `isDrained` has become true. */
  onReady: () => void;
}>;

export type ConsumedMessage = Readonly<{
  /** A dead letter comes without its expiry. Don't keep the message after it is sent. */
  message: Message;
  /** Its failures, including uncommitted ones; at least 1 if it may have been delivered before. */
  deliveryCount: number;
  /** False if that count may come only from takeovers and lost connections. */
  wasSeen: boolean;
  /** The bytes that were last given to `fail` or `reject`; null if none were. */
  annotations: Uint8Array | null;
  /** Names the delivery in its outcome; null unless the mode is `acknowledge`. */
  unacked: UnackedDelivery | null;
}>;

/**
 * What happens to the messages that a consumer has when it closes. All keep their position. `clean`: they return
 * unmarked; those that an open transaction has acknowledged stay with it. `interrupted` (such as a switchover): all
 * return as redeliveries. `lost` (a lost socket, silence, or a link that the client ends with an error): the same, and the
 * oldest has failed once more. `cancelled`: as `clean`, but they return as redeliveries.
 */
export type ConsumerEnd = 'clean' | 'cancelled' | 'interrupted' | 'lost';

/** An outcome has no effect if the delivery has had one, if the message is gone, or after `close`. */
export interface QueueConsumer {
  /** Returns the next message to send; null if there is none now. Take only what the credit allows. */
  take(): ConsumedMessage | null;
  /** Takes a message that it had earlier, whatever its credit; null if it is gone, or another consumer has it. */
  reclaim(number: number, now: number): ConsumedMessage | null;
  /** Returns the operations for the queue's outcomes so far, for a caller that must propose them before its own. */
  takeOps(now: number): readonly Op[];
  /**
   * Call this whenever `credit` or the wish to drain may have changed, and at the end of each `onReady`. Messages that
   * were not taken and exceed the credit go back to the queue.
   */
  offer(isDraining?: boolean): void;
  /**
   * True if the last `offer` asked for a drain, the consumer has credit, and it has taken everything that the queue has
   * for it. Until then it waits only for the search of its selector and for the removal of presettled messages.
   */
  readonly isDrained: boolean;
  /** See `GroupMember`. `onReady` is called when it becomes true. */
  readonly hasOverflowed: boolean;
  /** Roughly the number of messages that wait for it; 0 for a browser. */
  readonly undelivered: number;
  /** `UnackedDelivery.order` of the message that it has had longest; Infinity if it has none. */
  readonly oldestOrder: number;
  /** Removes the message from the queue. */
  acknowledge(unacked: UnackedDelivery): void;
  /**
   * Requeues the message unmarked. If a consumer with credit releases it again and again, and not just together with an
   * earlier one, each release from the 20th on is a failure.
   */
  release(unacked: UnackedDelivery): void;
  /**
   * Requeues the message. `why`: how it failed, which is counted and may make it a dead letter; null: it did not fail.
   * `annotations` replace those of the message on both servers, so merge them with `ConsumedMessage.annotations` first.
   * They stay with it as a dead letter. The bytes must not change afterwards.
   */
  fail(unacked: UnackedDelivery, why: string | null, annotations?: Uint8Array, fault?: Fault): void;
  /** Counts, only for operators, that the client is trying the message again by itself. */
  retried(unacked: UnackedDelivery): void;
  /** Makes the message a dead letter; `annotations` as for `fail`. A dead letter stays with the consumer until it closes. */
  reject(unacked: UnackedDelivery, why: string, annotations?: Uint8Array, kind?: RejectionKind): void;
  /** Drops a message that has expired at the client, and counts it. A dead letter stays, as with `reject`. */
  expire(unacked: UnackedDelivery): void;
  /** It gets no more messages and no longer counts as a consumer, but keeps those that it has taken until `close`. */
  cancel(): void;
  /** Can be repeated. When a connection ends, close its consumers before you roll back its transactions. */
  close(end: ConsumerEnd, which?: LostConsumer): void;
}
