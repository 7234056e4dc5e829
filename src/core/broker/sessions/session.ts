/**
 * A session: a client's subscriptions and queue. A durable session is part of the replicated state: it is the same on
 * both servers and stays when its client disconnects. Any other session is known only to the active server and ends
 * with its connection.
 */
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { Passing } from '../operations/delivery.ts';
import type { Place } from '../operations/message.ts';
import { NEVER_EXPIRES } from '../operations/op.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import type { Subscription } from '../operations/subscription.ts';
import type { Consumer } from '../queues/consumer.ts';
import type { MessageQueue } from '../queues/queue.ts';
import { Membership, type Lender, type Taker } from '../queues/taker.ts';
import { Recalls } from '../retained/recalls.ts';
import { Handshakes } from './handshakes.ts';
import type { SessionTerms } from './stored-session.ts';

export class Session implements Taker {
  readonly clientId: string;
  /** The ID of the operation that started the session; null if it is not durable. */
  readonly place: Place | null;
  /** Keyed by name (see `nameOf`). */
  readonly subscriptions = new Map<string, Subscription>();
  readonly queue: MessageQueue;
  readonly recalls = new Recalls();
  /** Unused in a session that is not durable, because its unfinished handshakes end with the connection. */
  handshakes = new Handshakes();
  /** The queue that the active server reads with this session; null if the session belongs to a client. */
  declared: DeclaredQueue | null = null;
  user: string | null;
  bounds: QueueBounds;
  expirySeconds: number;
  detachedAt: number | null;

  /** Its part in shared subscriptions; null if it never had any. */
  membership: Membership | null = null;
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
  #passing: Passing[] = [];
  /**
   * QoS 0 messages that wait for a client that reads slowly, oldest first: retained messages for a new
   * subscription, and messages taken out of a group.
   */
  readonly owed: Passing[] = [];

  /** True if the stored state has the session in its present form. */
  isStored = false;
  /** True if the stored state has the session, in its present form or an older one. */
  wasStored = false;

  constructor(terms: SessionTerms, place: Place | null, queue: MessageQueue) {
    this.clientId = terms.clientId;
    this.user = terms.user;
    this.bounds = terms.bounds;
    this.expirySeconds = terms.expirySeconds;
    this.detachedAt = terms.detachedAt;
    this.place = place;
    this.queue = queue;
  }

  get isDurable(): boolean {
    return this.place !== null;
  }

  /**
   * Pair time (ms) at which the session expires unless the client reconnects; null if it is connected or the
   * session never expires.
   */
  get endsAt(): number | null {
    if (this.detachedAt === null || this.expirySeconds === NEVER_EXPIRES) return null;
    return this.detachedAt + this.expirySeconds * 1000;
  }

  /** False if the session has no message to deliver, and no subscription that could bring one. */
  get isReceiver(): boolean {
    const held = this.queue.length + this.owed.length + this.#passing.length;
    return this.subscriptions.size > 0 || this.membership !== null || held > 0;
  }

  /** Lets this owner dispatch messages to the session from now on. */
  join(lender: Lender): void {
    this.membership ??= new Membership();
    this.membership.lenders.add(lender);
  }

  pass(passing: Passing): void {
    this.#passing.push(passing);
  }

  /** Returns the QoS 0 messages that have arrived since the last call. */
  takePassing(): readonly Passing[] {
    const taken = this.#passing;
    if (taken.length > 0) this.#passing = [];
    return taken;
  }
}
