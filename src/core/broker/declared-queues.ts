/**
 * The declared queues, with their origins and terms. Clients read a `Queue`. A `ForwardQueue` is stored as a session, because it has
 * the same QoS 2 state. Source: operations/declared-queue.ts.
 */
import { queueBytes } from './checkpoint/state-bytes.ts';
import { matchesPattern, required } from '../../base/index.ts';
import { opIdText, stateKey, type StoredQueue, termsValue } from './checkpoint/keys.ts';
import { DeadLetterQueues } from './dead-letter-queues.ts';
import { routeDeadLetter } from './dead-letter-exchange.ts';
import { FailureBursts } from './failure-bursts.ts';
import {
  type DeadLetter,
  deadLetterQueueOf,
  type FailedMessage,
  isDeadLetterQueue,
  sourceQueueOf,
} from './operations/dead-letters.ts';
import {
  type DeclaredQueue,
  QUEUE_PREFIX,
  queueAddress,
  readerClientId,
} from './operations/declared-queue.ts';
import { Message, type MessageContent, type OpId } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import { hasTerms, type QueueOrigin, type QueueTerms, termsWith } from './operations/queue-terms.ts';
import { plainSubscription } from './operations/subscription.ts';
import type { DurableQueue } from './queues/durable-queue.ts';
import type { MessageQueue } from './queues/message-queue.ts';
import { isFullFor, type Limits } from './queues/overflow.ts';
import type { GroupMember } from './queues/unacked-deliveries.ts';
import { QueueOwners } from './queue-owners.ts';
import { sessionOpId } from './sessions/durable-sessions.ts';
import type { Session } from './sessions/session.ts';
import type { State } from './state.ts';
import { SortedMap } from './topics/sorted-map.ts';
import { temporaryNameIn } from './operations/temporary-address.ts';

/** A declared queue with its messages. Each change of its settings and each purge replaces it, so don't keep it. */
export type DeclaredQueueView = DeclaredQueue &
  Readonly<{ queue: MessageQueue; opId: OpId; origin: QueueOrigin }>;

type Failure = Extract<Op, { type: 'fail' }>;
type QueueState = Pick<State, 'checkpoints' | 'drops' | 'registry' | 'router' | 'sessions'>;

/** True if two subscriptions get the same messages. */
export const isSameSelection = (a: DeclaredQueue, b: DeclaredQueue): boolean =>
  a.settings.filters[0] === b.settings.filters[0] &&
  a.terms?.selector === b.terms?.selector &&
  (a.terms?.isNoLocal === true) === (b.terms?.isNoLocal === true);

/** The consumers of a queue that a client creates come after it. Those of its shared dead-letter queue may not. */
function spreadsTopics(
  previous: DeclaredQueueView | null,
  { settings, terms, origin }: DeclaredQueueView,
): boolean {
  if (settings.filters.length === 0) return false;
  if (terms?.deadLetterQueue !== previous?.terms?.deadLetterQueue) return true;
  return previous === null
    ? origin === 'profile' || origin === 'operator'
    : settings.filters.some((filter) => !previous.settings.filters.includes(filter));
}

/** A pause outlives each declaration. Those of the profile have no terms, and keep some of the queue's. */
function termsAfter(
  previous: DeclaredQueueView | null,
  terms: QueueTerms | undefined,
  origin: QueueOrigin,
): QueueTerms | undefined {
  const isPaused = previous?.terms?.isPaused;
  if (origin !== 'profile')
    return previous === null || isPaused === terms?.isPaused ? terms : { ...terms, isPaused };
  const kept = previous?.origin === 'profile' ? previous.terms : termsWith('adopted', previous?.terms);
  return hasTerms(kept) ? kept : undefined;
}

export class DeclaredQueues {
  /** Called with each queue that is removed. It must not change the state. */
  onEnded: ((queue: DeclaredQueueView) => void) | null = null;
  /** Called with each dead-letter queue that its first dead letter has started. It must not change the state. */
  onFirstDeadLetter: ((name: string) => void) | null = null;
  readonly bursts = new FailureBursts();
  readonly deadLetterQueues = new DeadLetterQueues((name) => this.get(name));
  readonly owners = new QueueOwners();
  /** Changes whenever a queue that has consumers may get the messages of further topics. */
  topicsVersion = 0;
  readonly #state: QueueState;
  readonly #byName = new SortedMap<DeclaredQueueView>();
  readonly #byAddress = new Map<string, DeclaredQueueView>();
  /** The queues `DLQ.<name>`, by that name. */
  readonly #bySource = new Map<string, DeclaredQueueView>();
  /** The result of `all`; null after a change. */
  #sorted: readonly DeclaredQueueView[] | null = null;
  readonly #counts = { profile: 0, operator: 0, automatic: 0, subscription: 0, temporary: 0, client: 0 };
  /** No queue has a lower limit for its size. */
  #bytesMin = Infinity;

  constructor(state: QueueState) {
    this.#state = state;
  }

  /** Null if there is no queue of this name. */
  get(name: string): DeclaredQueueView | null {
    return this.#byName.get(name) ?? null;
  }

  /** Like `get`, for the queue's address. Messages share that string, whereas a part of it would be hashed each time. */
  at(address: string): DeclaredQueueView | null {
    return this.#byAddress.get(address) ?? null;
  }

  /** Like `get`, for `DLQ.<name>`. It is asked for each message. */
  deadLettersOf(name: string): DeclaredQueueView | null {
    return this.#bySource.get(name) ?? null;
  }

  /** True if the address is that of a queue, but of none that clients can send to. */
  isMissing(address: string): boolean {
    if (!address.startsWith(QUEUE_PREFIX)) return false;
    const found = this.at(address);
    return found?.settings.readers !== 'clients' || found.origin === 'subscription';
  }

  /** Sorted by name. */
  all(): readonly DeclaredQueueView[] {
    return (this.#sorted ??= [...this.#byName.valuesFrom('')]);
  }

  /** Number of queues with this origin. */
  countOf(origin: QueueOrigin): number {
    return this.#counts[origin];
  }

  /** True if the address belongs to a temporary destination, or did. An operator can give an ordinary queue such a name. */
  isTemporaryAddress(address: string): boolean {
    const name = temporaryNameIn(address);
    return name !== null && (this.get(name)?.origin ?? 'temporary') === 'temporary';
  }

  /** True if a declared queue gets the messages of this address. */
  isRoutedToQueue(address: string): boolean {
    return this.#byName.size > 0 && this.#state.router.isRoutedToQueue(address);
  }

  /** True if a queue that clients read would get a message of this size, but could never hold it. */
  isTooLarge(content: MessageContent, bytes: number): boolean {
    return bytes > this.#bytesMin && this.#state.router.isTooLargeForQueue(content, bytes);
  }

  /** Starts a queue, or changes its settings and keeps its messages. If its kind of reader changes, it starts empty. */
  declare({ name, settings, terms }: DeclaredQueue, opId: OpId, origin: QueueOrigin = 'profile'): void {
    this.#put({ name, settings, terms: termsAfter(this.get(name), terms, origin) }, opId, origin);
  }

  /** See the operation `pauseQueue`. Returns false if clients read no queue of this name. */
  pause(name: string, isPaused: boolean): boolean {
    const found = this.get(name);
    if (found?.settings.readers !== 'clients') return false;
    this.#put(
      { name, settings: found.settings, terms: { ...found.terms, isPaused } },
      found.opId,
      found.origin,
    );
    return true;
  }

  /** See the operation `configureQueue`. Returns false if it is refused. */
  configure({ name, origin, settings, terms }: Extract<Op, { type: 'configureQueue' }>): boolean {
    const found = this.get(name);
    if (found?.settings.readers !== 'clients' || found.origin !== origin) return false;
    if (origin === 'operator' && (found.terms?.ownSettings ?? terms?.ownSettings) !== terms?.ownSettings)
      return false;
    const changed = {
      name,
      settings: { ...found.settings, bounds: settings.bounds, failuresMax: settings.failuresMax },
      terms: { ...found.terms, ...termsWith('setting', terms) },
    };
    this.#put(changed, found.opId, origin);
    return true;
  }

  #put(declared: DeclaredQueue, opId: OpId, origin: QueueOrigin): void {
    const { router, sessions } = this.#state;
    const { name, settings } = declared;
    if (this.get(name)?.settings.readers !== settings.readers) this.end(name);
    if (settings.readers === 'clients') router.declare(declared, opId);
    else {
      const reader = this.#readerOf(name) ?? sessions.beginReader(declared, opId);
      reader.declared = declared;
      reader.bounds = settings.bounds;
      this.#subscribeFilters(reader, declared);
      sessions.markChanged(reader);
    }
    this.#storeTerms(this.get(name), this.#register(declared, origin));
  }

  /** Declares a queue with an origin. Returns false if it exists with another origin, which it keeps. */
  define(op: Extract<Op, { type: 'defineQueue' }>, opId: OpId): boolean {
    const { name, origin, isAdopting = false } = op;
    const previous = this.get(name);
    if (origin !== 'profile' && !isAdopting && (previous?.origin ?? origin) !== origin) return false;
    if (origin === 'subscription' && previous !== null && !isSameSelection(previous, op)) this.end(name);
    this.#put({ name, settings: op.settings, terms: termsAfter(previous, op.terms, origin) }, opId, origin);
    return true;
  }

  /** Empties the queue with the op ID `queue`, and returns how many messages it had. It continues under `opId`. */
  purge(queue: OpId, opId: OpId): number | 'absent' | 'refused' {
    const previous = this.#at(queue);
    if (previous === null)
      return this.all().some((other) => opIdText(other.opId) === opIdText(queue)) ? 'refused' : 'absent';
    const messages = this.#state.registry.at(queue)?.applyPurge(opId) ?? 0;
    this.#storeTerms(previous, null);
    this.#storeTerms(null, this.#register(previous, previous.origin));
    return messages;
  }

  /** See the operation `endIdleQueue`. */
  endIdle(queue: OpId): 'applied' | 'absent' | 'refused' {
    const found = this.#at(queue);
    if (found === null) return 'absent';
    // The dead letters of a queue that a client has declared stay when it ends.
    const letters = found.origin === 'client' ? null : this.get(deadLetterQueueOf(found.name));
    if (found.queue.length + (letters?.queue.length ?? 0) > 0) return 'refused';
    this.end(found.name);
    return 'applied';
  }

  /** See the operation `markUnused`. Returns false if no queue that a client has created has this op ID. */
  markUnused(queue: OpId, since: number | null): boolean {
    const found = this.#at(queue);
    if (found === null || found.origin === 'profile' || found.origin === 'operator') return false;
    this.declare(
      { ...found, terms: { ...found.terms, unusedSince: since ?? undefined } },
      queue,
      found.origin,
    );
    return true;
  }

  restore({ declared, failures }: StoredQueue, origin: QueueOrigin, queue: DurableQueue): Session | null {
    const reader =
      declared.settings.readers === 'server' ? this.#state.sessions.restoreReader(declared, queue) : null;
    if (reader === null) this.#state.registry.restoreQueue({ declared, failures }, queue);
    else this.#subscribeFilters(reader, declared);
    this.#register(declared, origin);
    return reader;
  }

  /** Removes a queue with its messages. Returns false if there is none of this name. */
  end(name: string): boolean {
    const found = this.get(name);
    if (found === null) return false;
    // Only the active server listens, and only it takes the counts.
    if (this.onEnded === null) this.#state.drops.forget(name);
    else this.onEnded(found);
    this.#storeTerms(found, null);
    this.#unregister(found);
    this.#markDeadLetterQueues(found, null);
    const { router, sessions } = this.#state;
    const reader = this.#readerOf(name);
    if (reader === null) return router.endQueue(name);
    router.leave(reader);
    sessions.end(reader);
    return true;
  }

  /** The clients that have subscribed to the queue, including those that are not connected. */
  readersOf(name: string): readonly GroupMember[] {
    return Array.from(this.#state.registry.queue(name)?.members ?? [], ([reader]) => reader);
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
    const queue = this.#state.registry.queue(name);
    if (reader === null && queue === null) return false;
    const deadLetters =
      queue === null
        ? numbers.flatMap((number) => (reader === null ? [] : this.#removeForDeadLetter(reader, number)))
        : queue.applyFail(numbers, isFinal);
    // Only an earlier release proposes this for a dead letter.
    if (!isDeadLetterQueue(name)) this.addDeadLetters(deadLetters, { queue: name, why, at }, opId);
    return true;
  }

  /** The same for the operation `requeue`. Returns false if no queue that clients read has its op ID. */
  applyRequeue(op: Extract<Op, { type: 'requeue' }>, opId: OpId): boolean {
    const queue = this.#state.registry.at(op.queue);
    if (!queue?.declared) return false;
    const letter = { queue: queue.declared.name, why: op.why, at: op.at };
    this.addDeadLetters(queue.applyRequeue(op), letter, opId);
    return true;
  }

  /** Each takes one op ID, from `opId` on. */
  addDeadLetters(
    deadLetters: readonly FailedMessage[],
    letter: DeadLetter,
    opId: OpId,
    origin?: QueueOrigin,
  ): void {
    if (deadLetters.length === 0) return;
    const exhausted = deadLetters.filter(({ isExhausted }) => isExhausted).length;
    const source = exhausted === 0 ? null : this.get(letter.queue);
    if (source !== null) this.bursts.count(source.queue, exhausted, letter.at);
    const { name, form } = this.deadLetterQueues.targetOf(letter.queue);
    const exchange = this.get(letter.queue)?.terms?.deadLetterExchange;
    const { observation } = this.#state.checkpoints;
    for (const [n, failed] of deadLetters.entries()) {
      const { message, annotations, place } = failed;
      if (observation !== null)
        observation.origin =
          place === undefined ? null : { how: 'deadLetter', message: message.opId, ...place };
      const id = { seq: opId.seq, index: opId.index + n };
      if (exchange !== undefined && routeDeadLetter(this.#state.router, failed, letter, exchange, id))
        continue;
      if (this.get(name) === null) {
        this.declare({ name, settings: form.settings }, opId, form.origin ?? origin);
        this.onFirstDeadLetter?.(name);
      }
      this.#add(name, new Message(id, form.mark(message.content, letter)), annotations, form.limits);
    }
  }

  /** After a queue has come, changed or gone, tells it and the queues that it names whether they have dead letters. */
  #markDeadLetterQueues(previous: DeclaredQueueView | null, next: DeclaredQueueView | null): void {
    const mark = (name: string): void => {
      const source = this.#state.registry.queue(name)?.source;
      if (source !== undefined) source.hasDeadLetters = this.deadLetterQueues.has(name);
    };
    for (const value of this.deadLetterQueues.replace(previous, next))
      if (!value.includes('*')) mark(value);
      else for (const { name } of this.all()) if (matchesPattern(name, value)) mark(name);
    if (next !== null) mark(next.name);
  }

  /** The queue with this op ID that clients read; null if there is none. */
  #at(queue: OpId): DeclaredQueueView | null {
    const declared = this.#state.registry.at(queue)?.declared;
    return declared ? this.get(declared.name) : null;
  }

  /** Stores the change of the terms under one op ID. Null: no queue has it. */
  #storeTerms(previous: DeclaredQueueView | null, next: DeclaredQueueView | null): void {
    const [before, after] = [previous && termsValue(previous), next && termsValue(next)];
    const opId = (next ?? previous)?.opId;
    if (opId !== undefined && (before ?? after) !== null)
      this.#state.checkpoints.change(stateKey('terms', opId), after, before !== null);
  }

  /** Call this when the queue exists with these settings. */
  #register({ name, settings, terms }: DeclaredQueue, origin: QueueOrigin): DeclaredQueueView {
    const previous = this.get(name);
    if (previous !== null) this.#unregister(previous);
    const reader = this.#readerOf(name);
    const { queue, opId } =
      reader === null
        ? required(this.#state.registry.queue(name)?.record, 'the record of a declared queue')
        : { queue: reader.queue, opId: sessionOpId(reader) };
    const view = { name, settings, terms, origin, queue, opId };
    this.#byName.set(name, view);
    this.#byAddress.set(queueAddress(name), view);
    if (isDeadLetterQueue(name)) this.#bySource.set(sourceQueueOf(name), view);
    this.owners.record(view, true);
    this.#count(view, 1);
    this.#sorted = null;
    this.#markDeadLetterQueues(previous, view);
    if (spreadsTopics(previous, view)) this.topicsVersion += 1;
    this.#bytesMin = Math.min(this.#bytesMin, settings.bounds.bytes);
    return view;
  }

  #unregister(view: DeclaredQueueView): void {
    const { name } = view;
    this.owners.record(view, false);
    this.#byName.delete(name);
    if (isDeadLetterQueue(name)) this.#bySource.delete(sourceQueueOf(name));
    this.#byAddress.delete(queueAddress(name));
    this.#count(view, -1);
    this.#sorted = null;
  }

  #count(view: DeclaredQueueView, change: 1 | -1): void {
    this.#counts[view.origin] += change;
    const kind = view.origin === 'subscription' ? 'durableSubscriptions' : 'queues';
    this.#state.checkpoints.stateBytes.count(kind, change, queueBytes(view));
  }

  #add(name: string, message: Message, annotations: Uint8Array | null = null, limits?: Limits): void {
    const reader = this.#readerOf(name);
    if (reader !== null) this.#state.router.send(reader, message);
    else this.#state.registry.queue(name)?.route(message, annotations, limits);
  }

  /**
   * Takes a message out of a queue that the server reads. If the other system may have it with QoS 2, its packet
   * identifier must still be released.
   */
  #removeForDeadLetter(reader: Session, number: number): readonly FailedMessage[] {
    const queued = reader.queue.get(number);
    if (queued === null) return [];
    if (number < reader.qos2.assignedThrough) this.#state.sessions.settle(reader, number);
    else reader.queue.remove(number);
    return [{ message: queued.message, annotations: null, place: { queue: sessionOpId(reader), number } }];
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
