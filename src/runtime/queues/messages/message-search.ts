/** Searches a queue for the messages that an operator has chosen, oldest first. It keeps only its position. */
import { turnsOf, type Clock, type SlicedWork } from '../../../base/index.ts';
import {
  opIdText,
  readMessage,
  type Broker,
  type MessageQueue,
  type QueuedMessage,
} from '../../../core/broker/index.ts';
import { MessageMatcher, type MessageConditions } from './message-conditions.ts';

/** A message must meet all conditions. */
export type MessageChoice = MessageConditions &
  Readonly<{
    /** The name of a declared queue, or of its dead letters: see `DeadLetterQueues.locate`. */
    queue: string;
    numbers?: readonly number[] | undefined;
    /** Its number is at least `from`, and below `before`. */
    from?: number | undefined;
    before?: number | undefined;
    /** The search ends with this many matches. */
    count?: number | undefined;
  }>;

/** How long a task works before it reports its progress. */
export const STEP_MS = 250;

type Deps = Readonly<{ broker: Pick<Broker, 'queues' | 'headers'>; clock: Clock }>;

/** The same on both servers. It changes when the queue is purged, or deleted and created again. */
export function queueIdOf({ queues }: Pick<Broker, 'queues'>, name: string): string {
  const found = queues.get(queues.deadLetterQueues.locate(name).name);
  return found === null ? '' : opIdText(found.opId);
}

export class MessageSearch {
  readonly name: string;
  readonly hasDeadLetters: boolean;
  readonly queueId: string;
  /** Messages that arrive during the search are left out, so that it ends. */
  readonly before: number;
  /** The most messages that it has to check. */
  readonly total: number;
  /** Those of `numbers` that were not in the queue. */
  readonly missing: number[] = [];
  checked = 0;
  matches = 0;
  /** All lower numbers are checked. */
  next: number;
  isDone = false;
  readonly #deps: Deps;
  readonly #choice: MessageChoice;
  readonly #queue: MessageQueue | undefined;
  /** Those that are left, with the next one last. */
  readonly #numbers: number[] | undefined;
  readonly #matcher: MessageMatcher;

  constructor(deps: Deps, choice: MessageChoice) {
    const { numbers, from = 0, before = Infinity } = choice;
    const { deadLetterQueues } = deps.broker.queues;
    const { name: queue, isOwn } = deadLetterQueues.locate(choice.queue);
    this.hasDeadLetters = deadLetterQueues.has(queue);
    this.#deps = deps;
    this.#choice = choice;
    this.#queue = deps.broker.queues.get(queue)?.queue;
    this.#numbers = numbers && [...new Set(numbers)].filter((number) => number >= from).sort((a, b) => b - a);
    this.#matcher = new MessageMatcher(deps.broker.headers, { ...choice, isOwn }, this.hasDeadLetters);
    this.name = queue;
    this.queueId = queueIdOf(deps.broker, queue);
    this.next = from;
    this.before = Math.min(before, this.#queue?.next ?? 0);
    this.total = this.#numbers?.length ?? this.#queue?.length ?? 0;
  }

  get hasNumbers(): boolean {
    return this.#numbers !== undefined;
  }

  /** A match has left the queue before it could be changed. */
  noteGone(number: number): void {
    if (!this.hasNumbers) return;
    this.missing.push(number);
    this.missing.sort((a, b) => a - b);
  }

  /** Undefined once it was purged or deleted. A new queue of the same name has other messages under the same numbers. */
  get queue(): MessageQueue | undefined {
    return this.#deps.broker.queues.get(this.name)?.queue === this.#queue ? this.#queue : undefined;
  }

  /** The number of the first damaged message, if the search may have left out one that was chosen. */
  get damagedFrom(): number | undefined {
    const first = this.queue?.damagedFrom ?? Infinity;
    const isMet =
      this.#numbers === undefined ? first < this.before : this.missing.some((one) => one >= first);
    return isMet ? first : undefined;
  }

  /** Passes the next matches to `take`, until that returns false or `STEP_MS` have passed. */
  scan(take: (queued: QueuedMessage) => boolean): Promise<void> {
    return turnsOf(this.#deps.clock).run(this.#scan(take));
  }

  *#scan(take: (queued: QueuedMessage) => boolean): SlicedWork<void> {
    const { clock } = this.#deps;
    const end = clock.now() + STEP_MS;
    for (let wantsMore = true; wantsMore && !this.isDone && clock.now() < end;) {
      const number = this.#numbers?.pop();
      const queued = this.#read(number);
      if (queued === null) {
        if (number === undefined) this.isDone = true;
        else this.missing.push(number);
        yield;
        continue;
      }
      try {
        const steps = this.#matcher.stepsFor(queued);
        if (this.#matcher.matches(queued)) {
          wantsMore = take(queued);
          this.isDone = (this.matches += 1) >= (this.#choice.count ?? Infinity);
        } else if (number !== undefined && !this.#matcher.hasOrigin(queued)) this.missing.push(number);
        this.checked += 1;
        this.next = queued.number + 1;
        yield steps;
      } catch (error) {
        // Its queue leaves out a damaged message from now on.
        if (readMessage(queued) !== null) throw error;
        if (number !== undefined) this.#numbers?.push(number);
        yield;
      }
    }
  }

  #read(number: number | undefined): QueuedMessage | null {
    if (number === undefined && this.#numbers !== undefined) return null;
    const queued = number === undefined ? this.queue?.from(this.next) : this.queue?.get(number);
    return queued && queued.number < this.before ? queued : null;
  }
}
