/**
 * The queues that operators have declared. Those that clients read are groups, and those that the active server
 * reads are sessions without a client. Source: operations/declared-queue.ts.
 */
import { required } from '../../base/index.ts';
import { opIdText, stateKey, type StoredQueue, termsValue } from './checkpoint/keys.ts';
import {
  asDeadLetter,
  DEAD_LETTER_SETTINGS,
  type DeadLetter,
  deadLetterQueueOf,
  isDeadLetterQueue,
} from './operations/dead-letters.ts';
import { type DeclaredQueue, type QueueOrigin, readerClientId } from './operations/declared-queue.ts';
import { Message, type OpId } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import { plainSubscription } from './operations/subscription.ts';
import type { DurableQueue } from './queues/durable-queue.ts';
import type { MessageQueue } from './queues/queue.ts';
import { isFullFor } from './queues/overflow.ts';
import type { GroupMember } from './queues/unacked-deliveries.ts';
import { sessionOpId } from './sessions/durable-sessions.ts';
import type { Session } from './sessions/session.ts';
import type { State } from './state.ts';

/** A declared queue with its messages. A purge replaces `queue` and `opId`, so don't keep them across a commit. */
export type DeclaredQueueView = DeclaredQueue &
  Readonly<{ queue: MessageQueue; opId: OpId; origin: QueueOrigin }>;

type Failure = Extract<Op, { type: 'fail' }>;
type QueueState = Pick<State, 'checkpoints' | 'groups' | 'router' | 'sessions'>;

export class DeclaredQueues {
  readonly #state: QueueState;
  /** Has the name of every queue. */
  readonly #origins = new Map<string, QueueOrigin>();
  /** No queue has a lower limit for its size. */
  #bytesMin = Infinity;

  constructor(state: QueueState) {
    this.#state = state;
  }

  /** Null if there is no queue of this name. */
  get(name: string): DeclaredQueueView | null {
    const origin = this.#origins.get(name);
    if (origin === undefined) return null;
    const reader = this.#readerOf(name);
    if (reader?.declared)
      return { origin, queue: reader.queue, opId: sessionOpId(reader), ...reader.declared };
    const durable = this.#state.groups.queue(name)?.durable ?? null;
    if (!durable?.declared) return null;
    return { origin, queue: durable.queue, opId: durable.opId, ...durable.declared };
  }

  /** Sorted by name. */
  all(): readonly DeclaredQueueView[] {
    return [...this.#origins.keys()].sort().flatMap((name) => this.get(name) ?? []);
  }

  /** True if a declared queue gets the messages of this address. */
  isRoutedToQueue(address: string): boolean {
    return this.#origins.size > 0 && this.#state.router.isRoutedToQueue(address);
  }

  /** True if a queue that clients read would get a message of this size, but could never hold it. */
  isTooLarge(address: string, bytes: number): boolean {
    return bytes > this.#bytesMin && this.#state.router.isTooLargeForQueue(address, bytes);
  }

  /** Starts a queue, or changes its settings and keeps its messages. If its kind of reader changes, it starts empty. */
  declare({ name, settings }: DeclaredQueue, opId: OpId, origin: QueueOrigin = 'profile'): void {
    const { router, sessions } = this.#state;
    const declared = { name, settings };
    if (this.get(name)?.settings.readers !== settings.readers) this.end(name);
    const previous = this.get(name);
    this.#storeTerms(previous?.opId ?? opId, previous?.origin ?? null, origin);
    this.#register(declared, origin);
    if (settings.readers === 'clients') return router.declare(declared, opId);
    const reader = this.#readerOf(name) ?? sessions.beginReader(declared, opId);
    reader.declared = declared;
    reader.bounds = settings.bounds;
    this.#subscribeFilters(reader, declared);
    sessions.markChanged(reader);
  }

  /** Declares a queue with an origin. Returns false if it exists with another origin, which it keeps. */
  define(op: Extract<Op, { type: 'defineQueue' }>, opId: OpId): boolean {
    const { name, origin, isAdopting = false } = op;
    if (origin !== 'profile' && !isAdopting && (this.#origins.get(name) ?? origin) !== origin) return false;
    this.declare(op, opId, origin);
    return true;
  }

  /** Empties the queue with the op ID `queue`, and returns how many messages it had. It continues under `opId`. */
  purge(queue: OpId, opId: OpId): number | 'absent' | 'refused' {
    const group = this.#state.groups.at(queue);
    if (!group?.declared)
      return this.all().some((other) => opIdText(other.opId) === opIdText(queue)) ? 'refused' : 'absent';
    const origin = required(this.#origins.get(group.declared.name), 'the origin of a queue');
    this.#storeTerms(queue, origin, null);
    this.#storeTerms(opId, null, origin);
    return group.applyPurge(opId);
  }

  restore({ declared, failures }: StoredQueue, origin: QueueOrigin, queue: DurableQueue): Session | null {
    this.#register(declared, origin);
    if (declared.settings.readers === 'clients') {
      this.#state.groups.restoreQueue({ declared, failures }, queue);
      return null;
    }
    const reader = this.#state.sessions.restoreReader(declared, queue);
    this.#subscribeFilters(reader, declared);
    return reader;
  }

  /** Removes a queue with its messages. Returns false if there is none of this name. */
  end(name: string): boolean {
    const found = this.get(name);
    if (found === null) return false;
    this.#storeTerms(found.opId, found.origin, null);
    this.#origins.delete(name);
    const { router, sessions } = this.#state;
    const reader = this.#readerOf(name);
    if (reader === null) return router.endQueue(name);
    router.leave(reader);
    sessions.end(reader);
    return true;
  }

  /** The clients that have subscribed to the queue, including those that are not connected. */
  readersOf(name: string): readonly GroupMember[] {
    return Array.from(this.#state.groups.queue(name)?.members ?? [], ([reader]) => reader);
  }

  /**
   * Adds a message to this queue only. Adds nothing if there is none of this name, or if it refuses because it is
   * full.
   */
  send(name: string, message: Message): 'added' | 'full' | 'absent' {
    const found = this.get(name);
    if (found === null) return 'absent';
    const { bounds } = found.settings;
    if (bounds.whenFull !== 'dropOldest' && isFullFor(found.queue, bounds, message)) return 'full';
    this.#add(name, message);
    return 'added';
  }

  /**
   * Moves messages that have failed for the last time to the dead-letter queue. Returns false if there is no queue of
   * this name.
   */
  applyFail({ name, numbers, why, isFinal, at }: Failure, opId: OpId): boolean {
    const reader = this.#readerOf(name);
    const group = this.#state.groups.queue(name);
    if (reader === null && group === null) return false;
    const deadLetters =
      group === null
        ? numbers.flatMap((number) => (reader === null ? [] : this.#removeForDeadLetter(reader, number)))
        : group.applyFail(numbers, isFinal);
    // Only an earlier release proposes this for a dead letter.
    if (!isDeadLetterQueue(name)) this.#addDeadLetters(deadLetters, { queue: name, why, at }, opId);
    return true;
  }

  /** The same for the operation `requeue`. Returns false if no queue that clients read has its op ID. */
  applyRequeue(op: Extract<Op, { type: 'requeue' }>, opId: OpId): boolean {
    const group = this.#state.groups.at(op.queue);
    if (!group?.declared) return false;
    const letter = { queue: group.declared.name, why: op.why, at: op.at };
    this.#addDeadLetters(group.applyRequeue(op), letter, opId);
    return true;
  }

  #addDeadLetters(deadLetters: readonly Message[], letter: DeadLetter, opId: OpId): void {
    if (deadLetters.length === 0) return;
    const deadLetterQueue = deadLetterQueueOf(letter.queue);
    if (this.get(deadLetterQueue) === null)
      this.declare({ name: deadLetterQueue, settings: DEAD_LETTER_SETTINGS }, opId);
    for (const [n, message] of deadLetters.entries())
      this.#add(
        deadLetterQueue,
        new Message({ seq: opId.seq, index: opId.index + n }, asDeadLetter(message.content, letter)),
      );
  }

  /** Stores the change of a queue's terms. Null: no queue has this op ID. */
  #storeTerms(opId: OpId, previous: QueueOrigin | null, next: QueueOrigin | null): void {
    if (previous === next) return;
    const existed = previous !== null && termsValue(previous) !== null;
    this.#state.checkpoints.change(stateKey('terms', opId), next && termsValue(next), existed);
  }

  #register({ name, settings }: DeclaredQueue, origin: QueueOrigin): void {
    this.#origins.set(name, origin);
    this.#bytesMin = Math.min(this.#bytesMin, settings.bounds.bytes);
  }

  #add(name: string, message: Message): void {
    const reader = this.#readerOf(name);
    if (reader !== null) this.#state.router.send(reader, message);
    else this.#state.groups.queue(name)?.route(message);
  }

  /**
   * Takes a message out of a queue that the server reads. If the other system may have it with QoS 2, its packet
   * identifier must still be released.
   */
  #removeForDeadLetter(reader: Session, number: number): readonly Message[] {
    const queued = reader.queue.get(number);
    if (queued === null) return [];
    if (number < reader.qos2.assignedThrough) this.#state.sessions.settle(reader, number);
    else reader.queue.remove(number);
    return [queued.message];
  }

  #subscribeFilters(reader: Session, { settings }: DeclaredQueue): void {
    const { router } = this.#state;
    const previous = [...reader.subscriptions.values()];
    router.unsubscribe(
      reader,
      previous.filter(({ filter }) => !settings.filters.includes(filter)),
    );
    for (const filter of settings.filters)
      router.subscribe(
        reader,
        { ...plainSubscription(filter, settings.qos), isRetainAsPublished: true },
        null,
      );
  }

  #readerOf(name: string): Session | null {
    return this.#state.sessions.get(readerClientId(name));
  }
}
