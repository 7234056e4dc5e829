/** Searches a queue for the messages that an operator has chosen, oldest first. It keeps only its position. */
import { STEP_BYTES, turnsOf, type Clock, type SlicedWork } from '../../../base/index.ts';
import {
  cachedFieldsOf,
  isSelected,
  opIdText,
  queuedBytes,
  stepsToSelect,
  readMessage,
  type Broker,
  type MessageQueue,
  type QueuedMessage,
} from '../../../core/broker/index.ts';
import type { Selector } from '../../../core/selector/index.ts';
import { bodyIncludes } from '../../../core/translation/index.ts';

/** A message must meet all conditions. */
export type MessageChoice = Readonly<{
  /** The name of a declared queue, which may be that of dead letters. */
  queue: string;
  numbers?: readonly number[] | undefined;
  /** Its JMSMessageID, with or without the prefix that JMS adds. */
  id?: string | undefined;
  selector?: Selector | undefined;
  /** A part of its body. */
  text?: string | undefined;
  /** Its number is at least `from`, and below `before`. */
  from?: number | undefined;
  before?: number | undefined;
  /** The search ends with this many matches. */
  count?: number | undefined;
}>;

/** How long a task works before it reports its progress. */
export const STEP_MS = 250;
/** This many steps of a selector count as one. */
const SELECTOR_STEPS = 200;
const ID_PREFIXES = [
  '',
  'ID:',
  ...['NO_PREFIX', 'STRING', 'UUID', 'ULONG', 'BINARY'].map((type) => `ID:AMQP_${type}:`),
];

type Deps = Readonly<{ broker: Pick<Broker, 'queues' | 'headers'>; clock: Clock }>;

/** The same on both servers. It changes when the queue is purged, or deleted and created again. */
export function queueIdOf({ queues }: Pick<Broker, 'queues'>, name: string): string {
  const found = queues.get(name);
  return found === null ? '' : opIdText(found.opId);
}

export class MessageSearch {
  readonly name: string;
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
  readonly #ids: readonly unknown[] | null;
  readonly #text: Buffer | null;

  constructor(deps: Deps, choice: MessageChoice) {
    const { queue, numbers, id, text, from = 0, before = Infinity } = choice;
    this.#deps = deps;
    this.#choice = choice;
    this.#queue = deps.broker.queues.get(queue)?.queue;
    this.#numbers = numbers && [...new Set(numbers)].filter((number) => number >= from).sort((a, b) => b - a);
    this.#ids = id === undefined ? null : ID_PREFIXES.map((prefix) => prefix + id);
    this.#text = text === undefined ? null : Buffer.from(text);
    this.name = queue;
    this.queueId = queueIdOf(deps.broker, queue);
    this.next = from;
    this.before = Math.min(before, this.#queue?.next ?? 0);
    this.total = this.#numbers?.length ?? this.#queue?.length ?? 0;
  }

  /** Undefined once it was purged or deleted. A new queue of the same name has other messages under the same numbers. */
  get queue(): MessageQueue | undefined {
    return this.#deps.broker.queues.get(this.name)?.queue === this.#queue ? this.#queue : undefined;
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
        const steps = this.#stepsFor(queued);
        if (this.#isMatch(queued)) {
          wantsMore = take(queued);
          this.isDone = (this.matches += 1) >= (this.#choice.count ?? Infinity);
        }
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

  #stepsFor(queued: QueuedMessage): number {
    const [{ broker }, { selector }] = [this.#deps, this.#choice];
    const selectorSteps =
      selector === undefined ? 0 : stepsToSelect(selector, queued.message, broker.headers);
    return 1 + queuedBytes(queued) / STEP_BYTES + selectorSteps / SELECTOR_STEPS;
  }

  #read(number: number | undefined): QueuedMessage | null {
    if (number === undefined && this.#numbers !== undefined) return null;
    const queued = number === undefined ? this.queue?.from(this.next) : this.queue?.get(number);
    return queued && queued.number < this.before ? queued : null;
  }

  /** Without conditions, it reads no body. */
  #isMatch(queued: QueuedMessage): boolean {
    const [{ broker }, { selector }] = [this.#deps, this.#choice];
    return (
      (this.#ids === null ||
        this.#ids.includes(cachedFieldsOf(queued.message, broker.headers)('JMSMessageID'))) &&
      (selector === undefined || isSelected(selector, queued.message, broker.headers)) &&
      (this.#text === null || bodyIncludes(queued.message, this.#text))
    );
  }
}
