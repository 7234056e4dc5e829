/**
 * A session: a client's subscriptions and queue. A durable session is part of the replicated state: it is the same on
 * both servers and stays when its client disconnects. Any other session is known only to the active server and ends
 * with its connection.
 */
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { TransientDelivery } from '../operations/delivery.ts';
import type { OpId } from '../operations/message.ts';
import { NEVER_EXPIRES, type Op } from '../operations/op.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import type { Subscription } from '../operations/subscription.ts';
import type { Backlog } from '../queues/backlog.ts';
import type { Consumer } from '../queues/consumer-capacity.ts';
import type { MessageQueue } from '../queues/message-queue.ts';
import type { MemberDeliveries, GroupMember } from '../queues/unacked-deliveries.ts';
import { RetainedReplays } from '../retained/retained-replays.ts';
import { Qos2State } from './qos2-state.ts';
import type { SessionSettings } from './stored-session.ts';

/**
 * The queue that the active server reads for a forward. Its link changes it with the operations of a session, such as `settle` and
 * `assign`, under `clientId`.
 */
export type ForwardQueue = Backlog &
  Omit<GroupMember, 'isAttached'> &
  Pick<Session, 'qos2' | 'unsentFrom' | 'isAttached'>;

export class Session implements GroupMember, Backlog {
  readonly clientId: string;
  /** The ID of the operation that started the session; null if it is not durable. */
  readonly opId: OpId | null;
  /** Keyed by name (see `nameOf`). */
  readonly subscriptions = new Map<string, Subscription>();
  readonly queue: MessageQueue;
  readonly replays = new RetainedReplays();
  /** Unused in a session that is not durable, because its unfinished handshakes end with the connection. */
  qos2 = new Qos2State();
  /** The queue that the active server reads with this session; null if the session belongs to a client. */
  declared: DeclaredQueue | null = null;
  user: string | null;
  bounds: QueueBounds;
  expirySeconds: number;
  detachedAt: number | null;

  /** Its part in shared subscriptions; null if it never had any. */
  groupDeliveries: MemberDeliveries | null = null;
  /** The connection that receives messages from the session's groups; null if there is none. */
  consumer: Consumer | null = null;

  /**
   * Messages from this number on arrived after the client had disconnected, so they have not been sent yet.
   * Earlier ones may have been sent. This value is not replicated and is known only if this server saw the
   * client disconnect. It says nothing about messages that were in the queue when the store was opened.
   */
  unsentFrom = 0;

  /** True if a connection of this server delivers from the session. */
  isAttached = false;
  /** True if the session is on the list of members with something new. */
  isReady = false;
  hasOverflowed = false;
  #transient: TransientDelivery[] = [];
  /**
   * QoS 0 messages that wait for a client that reads slowly, oldest first: retained messages for a new
   * subscription, and messages taken out of a group.
   */
  readonly pendingQos0: TransientDelivery[] = [];

  /** True if the stored state has the session in its present form. */
  isStored = false;
  /** True if the stored state has the session, in its present form or an older one. */
  wasStored = false;

  constructor(settings: SessionSettings, opId: OpId | null, queue: MessageQueue) {
    this.clientId = settings.clientId;
    this.user = settings.user;
    this.bounds = settings.bounds;
    this.expirySeconds = settings.expirySeconds;
    this.detachedAt = settings.detachedAt;
    this.opId = opId;
    this.queue = queue;
  }

  get kind(): 'session' | 'forward' {
    return this.declared === null ? 'session' : 'forward';
  }

  get name(): string {
    return this.declared?.name ?? this.clientId;
  }

  get messages(): MessageQueue {
    return this.queue;
  }

  get hasConsumer(): boolean {
    return this.consumer !== null;
  }

  get isDurable(): boolean {
    return this.opId !== null;
  }

  /**
   * Pair time (ms) at which the session expires unless the client reconnects; null if it is connected or the
   * session never expires.
   */
  get expiresAt(): number | null {
    if (this.detachedAt === null || this.expirySeconds === NEVER_EXPIRES) return null;
    return this.detachedAt + this.expirySeconds * 1000;
  }

  /** False if the session has no message to deliver, and no subscription that could bring one. */
  get isReceiver(): boolean {
    const held = this.queue.length + this.pendingQos0.length + this.#transient.length;
    return this.subscriptions.size > 0 || this.groupDeliveries !== null || held > 0;
  }

  isKept(number: number): boolean {
    return this.declared === null && number < this.qos2.assignedThrough;
  }

  removalOf(numbers: readonly number[]): readonly Op[] {
    const { clientId, qos2 } = this;
    // The other side may have some of them with QoS 2. Their packet identifiers must still be released.
    const isPerhapsSent = (number: number): boolean => number < qos2.assignedThrough;
    return [
      { type: 'settle', clientId, numbers: numbers.filter(isPerhapsSent) },
      { type: 'drop', clientId, numbers: numbers.filter((number) => !isPerhapsSent(number)) },
    ];
  }

  sendTransient(transient: TransientDelivery): void {
    this.#transient.push(transient);
  }

  /** Returns the QoS 0 messages that have arrived since the last call. */
  takeTransient(): readonly TransientDelivery[] {
    const taken = this.#transient;
    if (taken.length > 0) this.#transient = [];
    return taken;
  }
}
