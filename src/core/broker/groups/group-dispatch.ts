/**
 * Dispatches the messages of groups on the active server. It knows which members are connected, which have capacity,
 * and which one gets the next available message. None of this is replicated. Changes that must be replicated are
 * returned as operations to propose. Source: MQTT 5.0 §4.8.2.
 */
import type { Op } from '../operations/op.ts';
import type { Consumer } from '../queues/consumer-capacity.ts';
import type { DeliveryTracking } from '../queues/delivery-bounds.ts';
import type { IdIndexes } from '../queues/id-index.ts';
import type { AcknowledgementTimes } from '../queues/queue-counters.ts';
import type { PolicySource } from '../queues/queue-policy.ts';
import type { UnackedDelivery } from '../queues/unacked-deliveries.ts';
import type { Session } from '../sessions/session.ts';

export interface GroupDispatch {
  readonly tracking: DeliveryTracking;
  readonly idIndexes: IdIndexes;
  readonly acknowledgementTimes: AcknowledgementTimes;
  /** Until this is called, the settings that queues don't store have their defaults. */
  usePolicies(source: PolicySource): void;
  /**
   * Limits the failed messages of each queue, because memory is short. A queue in which this many wait for their redelivery hands out
   * no others. If this many have a count of failures, a further message gets one only if it must wait. Call `dispatch` afterwards.
   */
  limitFailed(failedMax: number): void;
  /** Lets the session's client take part in its groups, including those it joins later, until `detach`. */
  consume(session: Session, consumer: Consumer): void;
  /** Call this when the client may have capacity for messages of its groups. */
  offer(session: Session): void;
  /**
   * Settles a message after a PUBACK, even one that reports a refusal. No other client gets the message from
   * now on. Source: MQTT-4.8.2-6.
   */
  settle(unacked: UnackedDelivery): void;
  /**
   * Settles a message that the client has refused. In a declared queue, it becomes a dead letter. `why`: a
   * human-readable reason.
   */
  refuse(unacked: UnackedDelivery, why: string): void;
  /**
   * Gives available messages to the members that have capacity, in turn, and puts those members on the ready list.
   * `now`: pair time (ms); expired messages are not dispatched. Call `takeOps` afterwards. Returns the cost: the
   * number of groups visited, counting repeats. It stops early when the `budget` is spent.
   */
  dispatch(now: number, budget?: Readonly<{ isSpent: boolean }>): number;
  /** False if `dispatch` would do nothing. */
  readonly hasWork: boolean;
  /** True if the last `dispatch` has stopped early. The next one continues with the next group. */
  readonly isUnfinished: boolean;
  /**
   * Pair time (ms) at which to call `wake`, because a delayed message is due or a cursor must go on searching; Infinity
   * if there is no need. Read it after `dispatch`.
   */
  readonly wakeAt: number;
  /** Call this at most once in a turn of the event loop, and then `dispatch`. */
  wake(now: number): void;
  /** Adds up `Selector.size` of all consumers and subscriptions, or the bytes of all annotations. Visits every group. */
  sizeOf(what: 'selectors' | 'annotations'): number;
  /** The same for each group, with its name. */
  sizesOf(what: 'selectors' | 'annotations'): Iterable<readonly [string, number]>;
  /** Drops these expired messages of a declared queue, unless a reader has them. Call `takeOps` afterwards. */
  expire(name: string, numbers: readonly number[]): void;
  /** Keeps a message of a declared queue from its consumers, for the caller to remove. Returns false if one has it. */
  withdraw(name: string, number: number): boolean;
  /**
   * Stores the messages that consumers have got directly from the queue at this address; null: from all queues. Returns
   * false if there are none, and otherwise call `takeOps`.
   */
  storeDirect(address: string | null): boolean;
  /** Becomes true when a client waits for the commit of an acknowledgement or of delivery bounds. The caller resets it. */
  isCommitAwaited: boolean;
  /** Returns the operations to propose after messages were dispatched or couldn't be. `now`: returns the pair time. */
  takeOps(now?: () => number): readonly Op[];
  /**
   * Forgets which member has which message. Called when this server stops being active and all sessions are
   * detached.
   */
  reset(): void;
}
