/**
 * The limits that only the active server applies, before it proposes a message. No entry depends on them, so messages that
 * are in flight can exceed them a little.
 *
 * - Each durable queue has a share of the disk: see `runtime/queues/disk-shares.ts`.
 * - A queue for dead letters must take every dead letter, so it stores no limits. While it is above those of its policy, its
 *   source queue refuses messages.
 * - The queue of a forward that refuses messages stores none either. A message with QoS 0 would push out its oldest.
 */
import { isDeadLetterQueue, NO_LIMIT } from '../../base/index.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import type { DeclaredQueue } from './operations/declared-queue.ts';
import { Message, NO_OP_ID, type MessageContent } from './operations/message.ts';
import type { QueueBounds } from './operations/queue-bounds.ts';
import type { QueuedNumbers, Sender } from './operations/submission.ts';
import type { Backlog } from './queues/backlog.ts';
import type { MessageQueue } from './queues/message-queue.ts';
import type { State } from './state.ts';

/** About what a queued message takes in the store, besides its payload and properties. */
const STORED_MESSAGE_BYTES = 64;

/** A share is this many times the space that is left. So a queue that grows alone gets four fifths of the space. */
export const SHARE_FACTOR = 4;

export const storedSizeOf = ({ length, bytes }: Pick<MessageQueue, 'length' | 'bytes'>): number =>
  bytes + length * STORED_MESSAGE_BYTES;

/** As in `SpaceRequest`. */
type Origin = Readonly<{ sender: Sender; from?: string | null; settles?: readonly QueuedNumbers[] }>;

/** A responder can't wait for a temporary queue, so only that queue's own limits and its user's quota apply. */
export const hasShare = ({ declared }: Backlog): boolean =>
  declared?.terms?.owner === undefined || declared.terms.subscription !== undefined;

/** The operator has chosen to lose its messages, and has given it no size of its own or has let it never hold up publishers. */
export const dropsAtShare = ({ bounds, declared }: Backlog): boolean =>
  bounds.whenFull !== 'refuse' && (bounds.bytes >= NO_LIMIT.bytes || declared?.settings.readers === 'server');

export class SpaceLimits {
  /** The size from which a queue is full. */
  share = Infinity;
  /** The minimum share while a consumer is connected, so that forgotten backlogs can't stop a queue that is read. */
  consumerShare = 0;
  /** The limits of the forwards' queues, by their names. */
  ofForwards: ReadonlyMap<string, QueueBounds> = new Map();
  /** Those that have held up a producer since the monitor last emptied this. */
  readonly refusing = new Set<Backlog>();
  readonly #state: Pick<State, 'checkpoints' | 'registry' | 'router'>;
  readonly #queues: DeclaredQueues;

  constructor(state: State, queues: DeclaredQueues) {
    this.#state = state;
    this.#queues = queues;
  }

  /** The size of all durable queues. A message in several of them counts for each. */
  get totalSize(): number {
    const { messages, bytes } = this.#state.checkpoints.totals;
    return bytes + messages * STORED_MESSAGE_BYTES;
  }

  /** The number of durable queues that have messages. */
  get holderCount(): number {
    return this.#state.checkpoints.nonEmptyQueues;
  }

  /** False if no queue can have reached its share. */
  get isTight(): boolean {
    return this.totalSize >= this.share;
  }

  shareOf(backlog: Backlog): number {
    return backlog.hasConsumer ? Math.max(this.consumerShare, this.share) : this.share;
  }

  /** Returns by how much a queue of this size can grow within its share, if no other one grows. */
  spaceFor(size: number, share = this.share): number {
    return Math.max(0, share - size) / (1 + SHARE_FACTOR);
  }

  /** The limits that apply to a declared queue, whether it stores them or not. */
  boundsOf({ name, settings: { bounds, readers } }: DeclaredQueue): QueueBounds {
    if (readers === 'server') return this.ofForwards.get(name) ?? bounds;
    const policy =
      isDeadLetterQueue(name) && bounds.whenFull === 'refuse' && this.#state.registry.queue(name)?.policy;
    return policy ? { messages: policy.messagesMax, bytes: policy.sizeMax, whenFull: 'refuse' } : bounds;
  }

  /** True if these limits refuse further messages for it. */
  isFull(backlog: Backlog): boolean {
    const { messages: queue, bounds, declared } = backlog;
    if (this.#isAtShare(backlog)) return true;
    if (declared === null || bounds.bytes < NO_LIMIT.bytes) return false;
    const limits = this.boundsOf(declared);
    return (
      limits !== bounds &&
      limits.whenFull === 'refuse' &&
      (queue.length >= limits.messages || queue.bytes >= limits.bytes)
    );
  }

  /** The same for a recipient with its dead letters. `settles`: queues in which the sender makes space at the same time. */
  isBlocked(backlog: Backlog, settles: readonly QueuedNumbers[] = []): boolean {
    if (!backlog.isDurable) return false;
    const full = this.isFull(backlog)
      ? backlog
      : backlog.declared && this.#fullDeadLettersOf(backlog.declared);
    if (full === null || settles.some(({ queue }) => this.#state.registry.at(queue) === full)) return false;
    this.refusing.add(full);
    return true;
  }

  /** The limits of a dead-letter queue stop only the queue in its name. It may serve all others, so only its share of the disk stops them. */
  #fullDeadLettersOf({ name, terms }: DeclaredQueue): Backlog | null {
    const own = this.#queues.deadLettersOf(name)?.name;
    const target =
      terms?.deadLetterQueue !== undefined && this.isTight
        ? this.#queues.deadLetterQueues.targetOf(name).name
        : own;
    const letters = target === undefined ? null : this.#state.registry.queue(target);
    return letters && (target === own ? this.isFull(letters) : this.#isAtShare(letters)) ? letters : null;
  }

  #isAtShare(backlog: Backlog): boolean {
    const { messages: queue } = backlog;
    return (
      queue.length > 0 &&
      storedSizeOf(queue) >= this.shareOf(backlog) &&
      hasShare(backlog) &&
      !dropsAtShare(backlog)
    );
  }

  /** True if a recipient of this message is blocked. Nobody could be told of a message with QoS 0, so that passes. */
  refuses(content: MessageContent, { sender, from = null, settles }: Origin): boolean {
    if (content.qos === 0) return false;
    const { sessions, queues } = this.#state.router.recipientsFor(content, from);
    const { isTight } = this;
    for (const { session, qos } of sessions)
      if (
        (session.declared === null ? isTight && qos > 0 : session.clientId !== from) &&
        this.isBlocked(session)
      )
        return true;
    for (const queue of queues)
      if (
        !queue.isRetired &&
        this.isBlocked(queue, settles) &&
        (queue.filter?.accepts(new Message(NO_OP_ID, content), sender.container) ?? true)
      )
        return true;
    return false;
  }
}
