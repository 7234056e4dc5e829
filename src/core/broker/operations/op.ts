/**
 * Operations: everything that changes the replicated state. The effect of an operation depends only on the
 * state and the operation, so it contains the times it needs, as pair time (ms; see
 * `runtime/connections/pair-clock.ts`). `op-codec.ts` has their encoding. Source: PROTOCOL.md §1 (state), §2
 * Ack.
 */
import type { AccessOp } from '../../access/index.ts';
import type { DeclaredQueue } from './declared-queue.ts';
import type { MessageContent, OpId } from './message.ts';
import type { QueueBounds } from './queue-bounds.ts';
import type { QueueOrigin } from './queue-terms.ts';
import type { RoutingChange } from './routing.ts';
import {
  countOf,
  type DirectSend,
  type Sender,
  type Submission,
  type SubmitOutcome,
  type TransactedWork,
} from './submission.ts';
import type { SharedFilter, Subscription } from './subscription.ts';
import type { XaOp } from './xa-op.ts';

/** Published for a client that disconnects without a DISCONNECT. */
export type Will = Omit<MessageContent, 'expiresAt'> &
  Readonly<{
    /** The message expires this long after its publication; null: never. */
    expirySeconds: number | null;
    /**
     * Delay between the end of the connection and publication. If the session ends earlier, the will is
     * published then. Source: MQTT 5.0 §3.1.3.2.2.
     */
    delaySeconds: number;
    /** How long a server that takes over waits for the client to come back before it publishes the will. */
    failoverDelayMs: number;
  }>;

/** The session never expires. Source: MQTT 5.0 §3.1.2.11.2. */
export const NEVER_EXPIRES = 0xffff_ffff;

/** What the pair remembers only to answer the clients' repeats after a failover. */
export type History = 'resendIds' | 'xaOutcomes';

export type Op = Readonly<
  /**
   * `from`: the publisher, if it has asked not to get its own messages, or if the message is retained and
   * counts towards the publisher's limit.
   */
  | ({ type: 'publish'; from: string | null } & MessageContent)
  /**
   * A client has connected. Its durable session continues, unless `isClean`, or starts if there was none.
   * With `expirySeconds` 0, a new session is not durable. The new will replaces the old one. `user`: the
   * session's owner from now on; null: none.
   */
  | {
      type: 'openSession';
      clientId: string;
      user: string | null;
      isClean: boolean;
      expirySeconds: number;
      queue: QueueBounds;
      will: Will | null;
    }
  /**
   * The client's connection ended at `at`. Its durable session waits for it, and so does its will, if it
   * still has one. `expirySeconds`: sent with the DISCONNECT; null: unchanged, 0: the session ends.
   */
  | { type: 'closeSession'; clientId: string; at: number; expirySeconds: number | null }
  /** Gives a durable session and its shared subscriptions other limits. It removes no message. */
  | { type: 'configureSession'; clientId: string; queue: QueueBounds }
  /** A server has become active, and every client that was connected has been disconnected since `at`. */
  | { type: 'claimed'; at: number }
  /** The session has expired. Has no effect if its client has connected since `detachedAt`. */
  | { type: 'endSession'; clientId: string; detachedAt: number }
  | { type: 'subscribe'; clientId: string; subscriptions: readonly Subscription[] }
  | { type: 'unsubscribe'; clientId: string; filters: readonly SharedFilter[] }
  /**
   * A batch of a retained replay (see retained-replays.ts): the retained messages of these addresses, in this order, as far as
   * they belong to the replay. `through` identifies the replay. `after`: its progress after this batch; null: it is
   * complete.
   */
  | ({ type: 'recall'; clientId: string } & ReplayBatch)
  /**
   * A message with QoS 2 from the client of a durable session. It is published unless the same packet
   * identifier was received before and not released since.
   */
  | ({ type: 'receive'; clientId: string; packetId: number } & MessageContent)
  /**
   * The client will not send that message again, so its packet identifier may be used for another one. Safe
   * to repeat.
   */
  | { type: 'release'; clientId: string; packetId: number }
  /**
   * From now on, the session's messages numbered below `through` may be in flight to the client with QoS 2.
   */
  | { type: 'assign'; clientId: string; through: number }
  /** The consumer has completed the QoS 2 handshake for these messages, which `settle` listed earlier. */
  | { type: 'complete'; clientId: string; numbers: readonly number[] }
  /**
   * The consumer has acknowledged these messages, or received them with QoS 2. `numbers`: in the session's
   * queue.
   */
  | { type: 'settle'; clientId: string; numbers: readonly number[] }
  /**
   * These messages were never delivered to the consumer and never will be, because they have expired or are
   * too long for it.
   */
  | { type: 'drop'; clientId: string; numbers: readonly number[] }
  /**
   * Skips the next `count` numbers of the session's queue. The active server sends the client messages of
   * groups under them. After a takeover, the other server reserves its own.
   */
  | { type: 'reserve'; clientId: string; count: number }
  /**
   * Moves messages from a group's queue to the queue of a member with a durable session, which gets them with QoS 2.
   * They stay where they are if it is no longer such a member. `numbers`: in the group's queue. `group`, here and
   * below: the ID of the operation that began that queue.
   */
  | { type: 'hand'; group: OpId; clientId: string; numbers: readonly number[] }
  /**
   * A member has settled these messages of a group, or they can't be delivered because they have expired or
   * are too long.
   *
   * An operator removes single messages or dead letters with it too (`group`: the `opId` of the declared queue). That
   * is safe while readers have them: a reader keeps what it was sent, and its acknowledgement, refusal or lost
   * connection then changes nothing. Numbers are never reused. Those that are gone are skipped, and the outcome does
   * not show them.
   */
  | { type: 'settleShared'; group: OpId; numbers: readonly number[] }
  /** Moves a message to a group's durable queue that was queued while the group had no durable members. */
  | ({ type: 'bring'; group: OpId } & MessageContent)
  /**
   * Ends the queue of a retired group, because no client is connected that could get its messages. Has no
   * effect if the group is not retired any more.
   */
  | { type: 'endShared'; group: OpId }
  /** Deletes the retained messages of these addresses that have expired by `at`. */
  | { type: 'dropRetained'; addresses: readonly string[]; at: number }
  /** `at`: start of the message's own expiry time. A full queue that refuses messages takes it above its limits. */
  | { type: 'publishWill'; clientId: string; at: number }
  /** The same, but such a queue misses it. Only an upgrading pair proposes it. */
  | { type: 'fireWill'; clientId: string; at: number }
  | { type: 'dropWill'; clientId: string }
  /** Changes users or rules. */
  | { type: 'access'; change: AccessOp }
  /** Adds a user whose password was hashed by another broker. */
  | { type: 'adopt'; change: AccessOp }
  /** Starts a queue, or changes its settings and keeps its messages. Its origin is `profile` from now on. */
  | ({ type: 'declareQueue' } & DeclaredQueue)
  /**
   * Like `declareQueue`, with an origin. The profile overrides the other origins. These are `refused` if the queue
   * exists with another origin, so a command that is overtaken by the profile changes nothing. `isAdopting`: it takes
   * such a queue over, with its messages. That is for a queue which the profile no longer has, or which a client
   * has created. A subscription starts empty if its filter, selector or no-local changes.
   */
  | ({ type: 'defineQueue'; origin: QueueOrigin; isAdopting?: boolean } & DeclaredQueue)
  /**
   * Removes all messages of a declared queue, also those that readers have. Its readers, settings and dead letters
   * stay, and its numbers continue. `queue`: its `opId`. It gets the ID of this operation in its place, so later
   * operations for the old one are `absent`. A queue that the server reads is `refused`, because the other system may
   * have its messages with QoS 2.
   */
  | { type: 'purgeQueue'; queue: OpId }
  /** Stops or resumes the delivery from a declared queue that clients read. */
  | { type: 'pauseQueue'; name: string; isPaused: boolean }
  /** Replaces the delivery bounds of a queue that clients read: see delivery-bounds.ts. */
  | { type: 'boundDeliveries'; queue: OpId; bounds: readonly number[] }
  /**
   * Changes only the bounds, `failuresMax` and `settingTerms` of an existing queue that clients read. It is `refused` if
   * the queue has another origin, or is an operator's with other `ownSettings`. So it undoes no command that has overtaken it.
   */
  | ({ type: 'configureQueue'; origin: QueueOrigin } & DeclaredQueue)
  /** Removes a declared queue with its messages. */
  | { type: 'endQueue'; name: string }
  /**
   * Removes the declared queue with this `opId`, but is `refused` if it has messages or dead letters, because a send may
   * have been in flight. Propose it only for a queue without readers.
   */
  | { type: 'endIdleQueue'; queue: OpId }
  /** Sets `unusedSince` in the terms of a queue that a client has created; null: it is in use again. */
  | { type: 'markUnused'; queue: OpId; since: number | null }
  /** A message from a client without an MQTT session. Unlike with `publish`, a queue that it names must exist. */
  | ({ type: 'submit'; sender: Sender; at: number } & Submission)
  /** Remembers a resend ID as `submit` does, without a message. See direct-deliveries.ts. */
  | ({ type: 'rememberSend'; at: number } & DirectSend)
  /** Sends, acknowledgements and rejections that take effect together or not at all. */
  | ({ type: 'transact'; sender: Sender; at: number } & TransactedWork)
  | XaOp
  /** Changes an exchange or a binding. */
  | { type: 'changeRouting'; change: RoutingChange }
  /** Forgets this many of the oldest resend IDs, and of the oldest outcomes of XA branches. */
  | ({ type: 'trimHistories' } & Readonly<Record<History, number>>)
  /**
   * Adds a message to one declared queue. No subscriber gets it. A full queue with `dropOldest` drops messages instead
   * of refusing, or this one if it is too large, so check its space first.
   *
   * To move a message, propose this and `settleShared` with `proposeExclusive`. Salvage knows a move by that sequence, so
   * let another operation follow a new message.
   */
  | ({ type: 'send'; name: string } & MessageContent)
  /**
   * A reader of a declared queue could not process these messages. `isFinal`: they become dead letters now.
   * Otherwise each does when it has failed too often. Source: `deadLetterQueueOf`.
   */
  | { type: 'fail'; name: string; numbers: readonly number[]; why: string; isFinal: boolean; at: number }
  /**
   * A reader has given these messages back to a declared queue that clients read. `queue`: its `opId`. They keep their
   * position; the active server makes them available without waiting for this operation. `isCounted`: each has failed
   * once more, and becomes a dead letter if that is too often. `isFinal`: they become dead letters now. Messages that
   * are dead letters already stay. `annotations`: replace those that are kept with each message, also as a dead letter.
   * `delayMs`, since format 5: no reader gets them for this long after `at`.
   */
  | {
      type: 'requeue';
      queue: OpId;
      numbers: readonly number[];
      why: string;
      isCounted: boolean;
      isFinal: boolean;
      at: number;
      annotations?: Uint8Array | undefined;
      delayMs?: number | undefined;
    }
  /** Changes nothing. Used for answers that must wait for a commit round. */
  | { type: 'barrier' }
>;

/** The operations that the last release does not know. Only a current pair proposes them. Source: PROTOCOL.md §2 Formats. */
export const NEW_OPERATIONS: ReadonlySet<Op['type']> = new Set([
  'rememberSend',
  'publishWill',
  'configureSession',
  'xaCommitPart',
  'trimHistories',
  'changeRouting',
]);

/** The result of applying an operation, returned to its proposer. */
export type OpOutcome = Readonly<
  | { type: 'applied' }
  /** Result of `publish` and `receive`. `isMatched`: there was a subscriber, as far as this server knows. */
  | { type: 'published'; isMatched: boolean }
  /**
   * Result of `publish`, `receive` and `send`: a full queue refuses, so no subscriber gets the message and
   * nothing of it is kept. Also of `defineQueue`, `changeRouting`, `purgeQueue` and `endIdleQueue`, which have then changed nothing.
   */
  | { type: 'refused' }
  /** Result of `submit`, `transact`, `xaPrepare`, `xaCommitPart` and `xaResolve`. */
  | SubmitOutcome
  /** Result of `purgeQueue`: the number of messages that were removed. */
  | { type: 'purged'; messages: number }
  /** `isPresent`: the session existed before. `isDurable`: the client now has a durable session. */
  | { type: 'opened'; isPresent: boolean; isDurable: boolean }
  /** Reports for each filter whether there was such a subscription. */
  | { type: 'unsubscribed'; existed: readonly boolean[] }
  /** Result of `reserve`: the first reserved number. */
  | { type: 'reserved'; from: number }
  /**
   * The operation names a session, packet identifier, group, queue, will, user or rule that doesn't exist.
   * Nothing was changed.
   */
  | { type: 'absent' }
>;

/** See the operation `'recall'`. */
export type ReplayBatch = Readonly<{
  filter: string;
  through: OpId;
  addresses: readonly string[];
  after: OpId | null;
}>;

/** Returns how many op IDs the operation takes. Each queue, replay and message that it starts needs its own. */
export function opIdCount(op: Op): number {
  if (op.type === 'subscribe') return Math.max(1, op.subscriptions.length);
  if (op.type === 'transact') return Math.max(1, op.sends.length + countOf(op.rejects));
  if (op.type === 'xaResolve' || op.type === 'xaCommitPart') return Math.max(1, op.sends);
  return op.type === 'fail' || op.type === 'requeue' ? Math.max(1, op.numbers.length) : 1;
}
