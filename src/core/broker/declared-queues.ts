/**
 * The queues that operators have declared. Those that clients read are groups, and those that the active server
 * reads are sessions without a client. Source: operations/declared-queue.ts.
 */
import type { StoredQueue } from './checkpoint/keys.ts';
import {
  asDeadLetter,
  DEAD_LETTER_SETTINGS,
  deadLetterQueueOf,
  isDeadLetterQueue,
} from './operations/dead-letters.ts';
import { type DeclaredQueue, readerClientId } from './operations/declared-queue.ts';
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

/** A declared queue with its messages. */
export type DeclaredQueueView = DeclaredQueue & Readonly<{ queue: MessageQueue; opId: OpId }>;

type Failure = Extract<Op, { type: 'fail' }>;

export class DeclaredQueues {
  readonly #state: Pick<State, 'groups' | 'router' | 'sessions'>;
  readonly #names = new Set<string>();
  /** No queue has a lower limit for its size. */
  #bytesMin = Infinity;

  constructor(state: Pick<State, 'groups' | 'router' | 'sessions'>) {
    this.#state = state;
  }

  /** Null if there is no queue of this name. */
  get(name: string): DeclaredQueueView | null {
    const reader = this.#readerOf(name);
    if (reader?.declared) return { ...reader.declared, queue: reader.queue, opId: sessionOpId(reader) };
    const durable = this.#state.groups.queue(name)?.durable ?? null;
    if (!durable?.declared) return null;
    return { ...durable.declared, queue: durable.queue, opId: durable.opId };
  }

  /** Sorted by name. */
  all(): readonly DeclaredQueueView[] {
    return [...this.#names].sort().flatMap((name) => this.get(name) ?? []);
  }

  /** True if a declared queue gets the messages of this address. */
  isRoutedToQueue(address: string): boolean {
    return this.#names.size > 0 && this.#state.router.isRoutedToQueue(address);
  }

  /** True if a queue that clients read would get a message of this size, but could never hold it. */
  isTooLarge(address: string, bytes: number): boolean {
    return bytes > this.#bytesMin && this.#state.router.isTooLargeForQueue(address, bytes);
  }

  /** Starts a queue, or changes its settings and keeps its messages. If its kind of reader changes, it starts empty. */
  declare({ name, settings }: DeclaredQueue, opId: OpId): void {
    const { router, sessions } = this.#state;
    const declared = { name, settings };
    const previous = this.get(name);
    if (previous !== null && previous.settings.readers !== settings.readers) this.end(name);
    this.#register(declared);
    if (settings.readers === 'clients') return router.declare(declared, opId);
    const reader = this.#readerOf(name) ?? sessions.beginReader(declared, opId);
    reader.declared = declared;
    reader.bounds = settings.bounds;
    this.#subscribeFilters(reader, declared);
    sessions.markChanged(reader);
  }

  restore({ declared, failures }: StoredQueue, queue: DurableQueue): Session | null {
    this.#register(declared);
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
    this.#names.delete(name);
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
    if (deadLetters.length === 0 || isDeadLetterQueue(name)) return true;
    const deadLetterQueue = deadLetterQueueOf(name);
    if (this.get(deadLetterQueue) === null)
      this.declare({ name: deadLetterQueue, settings: DEAD_LETTER_SETTINGS }, opId);
    for (const [n, message] of deadLetters.entries())
      this.#add(
        deadLetterQueue,
        new Message(
          { seq: opId.seq, index: opId.index + n },
          asDeadLetter(message.content, { queue: name, why, at }),
        ),
      );
    return true;
  }

  #register({ name, settings }: DeclaredQueue): void {
    this.#names.add(name);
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
