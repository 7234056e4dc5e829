/** Moves, copies, returns, deletes or sets aside the messages that a search finds, one batch at a time. */
import { queuedBytes, type MessageContent, type Op, type QueuedMessage } from '../../../core/broker/index.ts';
import {
  batchLimit,
  BatchTarget,
  deadLetterSpace,
  entering,
  leaving,
  sizeOf,
  stepsToRead,
  withSentOrigin,
  type Obstacle,
  type TaskHost,
} from './batch.ts';
import type { MessageSearch } from './message-search.ts';
import type { MessageTally } from './message-tally.ts';

/** `to`: the name of a declared queue, or of its dead letters. `trustsOrigins`: see `withSentOrigin`. `includesHeld`: also those that a consumer holds. */
export type ChangeAction = Readonly<
  | { type: 'move' | 'copy'; to: string; trustsOrigins?: boolean | undefined }
  | { type: 'delete'; includesHeld?: true }
  | Return
  | SetAside
>;

/** Moves each dead letter to the queue in which it has failed, if `mayEnter` allows that queue. `isForSeveral`: it continues after one of them is full. */
type Return = Readonly<{ type: 'return'; mayEnter: (queue: string) => boolean; isForSeveral?: true }>;

/** Makes dead letters of the messages, also in the backlog of a forward. */
type SetAside = Readonly<{
  type: 'setAside';
  /** Returns false if another consumer holds the message. Otherwise none gets it from now on. */
  reserve: (number: number) => boolean;
  /** Unlike the count of a search, this leaves out those that a consumer holds. */
  count?: number | undefined;
  /** A pair time. The change ends at the first message that is not older. */
  until?: number | undefined;
}>;

/** `entry`: null unless it enters another queue. */
type Chosen = Readonly<{ number: number; entry: Readonly<{ to: string; content: MessageContent }> | null }>;

const HELD_NUMBERS_MAX = 100;
const FULL_QUEUES_MAX = 10;

export class MessageChange {
  readonly search: MessageSearch;
  /** Number of messages whose change is committed. */
  messages = 0;
  /** Number of messages that stay because a consumer has them, and the first of these. */
  held = 0;
  readonly heldNumbers: number[] = [];
  /** Number of messages that a return leaves, because their queue is not known, or may not be entered. */
  unreturned = 0;
  obstacle: Obstacle | null = null;
  /** The queue that the last message was meant for. */
  target = '';
  /** The work is done for all lower numbers. */
  next: number;
  #isPastEnd = false;
  /** The queues that a return has left out from this number on, so that their messages keep their order. */
  readonly #skipped = new Map<string, Readonly<{ obstacle: Obstacle; from: number }>>();
  readonly #host: TaskHost;
  readonly #action: ChangeAction;
  readonly #tally: MessageTally | undefined;

  constructor(host: TaskHost, action: ChangeAction, search: MessageSearch, tally?: MessageTally) {
    this.#tally = tally;
    this.#host = host;
    this.#action = action;
    this.search = search;
    this.next = search.next;
  }

  get isDone(): boolean {
    return this.search.isDone || this.obstacle !== null || this.#isPastEnd || this.#wanted === 0;
  }

  /** How many more messages it may change. */
  get #wanted(): number {
    return (this.#action.type === 'setAside' ? (this.#action.count ?? Infinity) : Infinity) - this.messages;
  }

  /** The messages that stay. */
  get heldReport(): Readonly<{
    held?: number;
    heldNumbers?: readonly number[];
    unreturned?: number;
    fullQueues?: readonly string[];
  }> {
    const { held, heldNumbers, unreturned } = this;
    const fullQueues = [...this.#skipped.keys()].slice(0, FULL_QUEUES_MAX);
    return {
      ...(held > 0 && { held, heldNumbers }),
      ...(unreturned > 0 && { unreturned }),
      ...(fullQueues.length > 0 && { fullQueues }),
    };
  }

  /** Commits at most one batch. Wait for it before the next call. */
  async step(): Promise<void> {
    const [host, { search }] = [this.#host, this];
    const batch = await this.#collect();
    const taken: number[] = [];
    let { next } = search;
    const decide = (): readonly Op[] => {
      const { ops, stoppedAt } = this.#decide(batch, taken);
      next = stoppedAt ?? next;
      return ops;
    };
    if (!host.isActive() || (batch.length > 0 && !(await host.commit(decide)))) {
      this.obstacle = 'interrupted';
      return;
    }
    this.next = next;
    this.messages += taken.length;
    const [first] = this.#skipped;
    if (first !== undefined && search.isDone)
      [this.target, { obstacle: this.obstacle, from: this.next }] = first;
    if (this.#action.type !== 'delete' || taken.length === 0 || !host.isActive()) return;
    host.drops.countPurged(search.name, taken.length);
    // Both servers have the new total before the operator has the result.
    if (this.isDone) await host.commit(() => []);
  }

  async #collect(): Promise<readonly Chosen[]> {
    const [{ context }, action, { search }] = [this.#host, this.#action, this];
    const batch: Chosen[] = [];
    const count = batchLimit(context.clock);
    await search.scan((queued) => {
      const { number } = queued;
      if (action.type === 'setAside' && action.until !== undefined)
        this.#isPastEnd = (queued.message.arrivedAt ?? Infinity) >= action.until;
      if (this.#isPastEnd) return false;
      const entry = this.#entryOf(queued);
      if (action.type === 'return' && entry === null) {
        this.unreturned += 1;
        return true;
      }
      if (entry !== null && this.#skipped.has(entry.to)) return true;
      const content = entry?.content ?? null;
      const steps = stepsToRead(number, batch.at(-1)?.number);
      const copied = action.type === 'setAside' ? queued.message.bytes : 0;
      batch.push({ number, entry });
      return (
        count(steps, content === null ? copied : sizeOf(content) + content.address.length) &&
        batch.length < this.#wanted
      );
    });
    return batch;
  }

  #entryOf(queued: QueuedMessage): Chosen['entry'] {
    const [{ context }, action] = [this.#host, this.#action];
    if (action.type === 'delete' || action.type === 'setAside') return null;
    const left = leaving(context.broker, this.search.name, queued.message.content);
    const moved = 'to' in action && action.trustsOrigins === true ? withSentOrigin(left) : left;
    const to = action.type === 'return' ? moved.origin : action.to;
    const mayEnter = action.type !== 'return' || (to !== null && action.mayEnter(to));
    return to !== null && mayEnter ? { to, content: entering(context, to, moved) } : null;
  }

  /** Adds the numbers of the messages that the operations change to `taken`. */
  #decide(batch: readonly Chosen[], taken: number[]): Readonly<{ ops: Op[]; stoppedAt: number | null }> {
    const [{ context }, action, { name, queue }] = [this.#host, this.#action, this.search];
    const { broker } = context;
    const targets = new Map<string, BatchTarget>();
    const fits = action.type === 'setAside' ? deadLetterSpace(broker, name) : null;
    const isCopy = action.type === 'copy';
    const [group, actor] = [broker.queues.get(name)?.opId, this.#tally?.actor ?? null];
    let stoppedAt: number | null = null;
    for (const { number, entry } of batch) {
      const queued = queue?.get(number);
      if (!queued) {
        this.search.noteGone(number);
        continue;
      }
      this.target = entry?.to ?? '';
      if (this.#skipped.has(this.target)) continue;
      const target = entry && (targets.get(entry.to) ?? new BatchTarget(broker, entry.to));
      if (target !== null) targets.set(this.target, target);
      this.obstacle =
        isCopy && (context.isDiskFull() || target?.isAtShare === true)
          ? 'diskFull'
          : ((entry && target?.obstacleFor(entry.content)) ?? null);
      if (fits?.(queuedBytes(queued)) === false) this.obstacle = 'full';
      if (this.obstacle !== null && 'isForSeveral' in action) {
        this.#skipped.set(this.target, { obstacle: this.obstacle, from: number });
        this.obstacle = null;
        continue;
      }
      if (this.obstacle !== null) {
        stoppedAt = number;
        break;
      }
      if (this.#reserve(number)) {
        const op = entry && target?.add(entry.content);
        if (op && group !== undefined)
          broker.trail?.attribute(op, {
            actor,
            origin: { how: isCopy ? 'copy' : 'move', message: queued.message.opId, queue: group, number },
          });
        taken.push(number);
      } else if ((this.held += 1) <= HELD_NUMBERS_MAX) this.heldNumbers.push(number);
    }
    if (group === undefined || queue === undefined || taken.length === 0) return { ops: [], stoppedAt };
    const last: Op =
      action.type === 'setAside'
        ? {
            type: 'fail',
            name,
            numbers: taken,
            why: 'an operator skipped it',
            isFinal: true,
            at: context.pairClock.now(),
          }
        : isCopy
          ? { type: 'barrier' }
          : { type: 'settleShared', group, numbers: taken };
    broker.trail?.attribute(last, { actor });
    return {
      ops: [
        ...[...targets.values()].flatMap(({ ops }) => ops),
        last,
        ...(this.#tally?.addNumbers(queue, taken) ?? []),
      ],
      stoppedAt,
    };
  }

  /** Returns false if the message must stay, because a consumer holds it. */
  #reserve(number: number): boolean {
    const action = this.#action;
    if (action.type === 'setAside') return action.reserve(number);
    if (action.type === 'copy') return true;
    const queue = this.#host.context.broker.queue(this.search.name);
    return 'includesHeld' in action ? queue?.isKept(number) !== true : queue?.withdraw(number) === true;
  }
}
