/**
 * A cursor: finds the next message of a queue for the consumers that share a selector, or for one browser. It reads the
 * backlog once for each priority, and then only messages that are new, requeued or due. If the selector asks for IDs,
 * it reads only the messages that the queue's index finds.
 */
import type { Selector } from '../../selector/index.ts';
import { isDeadLetter } from '../operations/dead-letters.ts';
import type { QueuedMessage } from '../operations/delivery.ts';
import { DEFAULT_PRIORITY, type Message } from '../operations/message.ts';
import { isSelected, stepsToSelect } from '../operations/selector-fields.ts';
import type { Delays } from './delays.ts';
import type { DispatchLimits } from './dispatch-limits.ts';
import { numberOf, rankOf } from './held-messages.ts';
import { IdSearch, type IdIndex } from './id-index.ts';
import { MessageGroups, type Owner } from './message-groups.ts';
import { DEFAULT_ONLY, type Priorities } from './priorities.ts';
import type { MessageQueue } from './message-queue.ts';
import { UnreadNumbers } from './unread-numbers.ts';

/** Each of these costs as much as skipping one more message: bytes that are read, or decoded for a selector, and its steps. */
const [SKIP_BYTES, DECODED_BYTES, SELECTOR_STEPS] = [4096, 256, 500] as const;
/** A selector decodes no more than this of a message. */
const DECODED_BYTES_MAX = 256 * 1024;
/** The cost of a message that a member has. */
const UNAVAILABLE_SKIPS = 1 / 8;
/** The cost of searching one block of the index. */
const BLOCK_SKIPS = 1;

/** How many more messages cursors may skip. At 0 they find nothing, until this is raised in a later turn. */
export type SearchBudget = { skipsLeft: number };

/** The consumers for which a cursor reads. */
export interface CursorReader {
  readonly selector: Selector | null;
  readonly isBrowser: boolean;
  /** False if all messages count as if they had the default priority. */
  readonly isPrioritized: boolean;
  /** Those that may have capacity. */
  readonly candidates: ReadonlySet<object>;
  readonly budget: SearchBudget;
  /** The cursor sets this to `paused` when it stops because of the budget. */
  search: 'open' | 'paused' | 'exhausted';
}

/** The queue that a cursor reads. */
export interface CursorSource {
  readonly queue: MessageQueue;
  /** False if priorities, delays and message groups are ignored. */
  readonly isScheduled: boolean;
  /** Dead letters keep their delay for their return, but don't wait for it here. */
  readonly hasDeadLetters: boolean;
  readonly limits: DispatchLimits;
  /** The cursors that hold messages. Each must learn when a message stops being available. */
  readonly holding: Set<Cursor>;
  readonly priorities: Priorities;
  readonly delays: Delays;
  readonly index: IdIndex | null;
  /** Returns true if a consumer or a browser could get this message, provided that it is in the queue. */
  isAvailable(number: number, isBrowser: boolean): boolean;
}

const decodingCostOf = ({ bytes }: Message): number => Math.min(bytes, DECODED_BYTES_MAX) / DECODED_BYTES;

export class Cursor {
  /** True if the last search ended because too many messages are held. */
  isAtLimit = false;
  readonly #source: CursorSource;
  readonly #reader: CursorReader;
  readonly #ids: IdSearch | null;
  /** By priority. */
  readonly #unread: (UnreadNumbers | undefined)[] = [];
  #groups: MessageGroups | null = null;
  /** Where the last `peek` has found its message; null if that is held. */
  #foundIn: UnreadNumbers | null = null;

  constructor(source: CursorSource, reader: CursorReader) {
    this.#source = source;
    this.#reader = reader;
    this.#ids = IdSearch.of(reader.selector);
  }

  /** True if only a message that is new or read again could be found. */
  get hasReadAll(): boolean {
    const { queue, priorities } = this.#source;
    return (
      (this.#groups?.held.size ?? 0) === 0 &&
      this.#levels().every(
        (priority) => this.#unreadOf(priority).first >= Math.min(queue.next, priorities.throughOf(priority)),
      )
    );
  }

  /** It has read all messages below this number. */
  get position(): number {
    return Math.min(...this.#levels().map((priority) => this.#unreadOf(priority).first));
  }

  /** Marks all messages below this number as read. */
  skipTo(number: number): void {
    for (const priority of this.#levels()) this.#unreadOf(priority).advance(number);
  }

  /** Returns the first message that a candidate may have; null if there is none now. `now`: pair time (ms). */
  peek(now: number): QueuedMessage | null {
    const { candidates } = this.#reader;
    const dueAt = this.#groups?.isRebalancing === true ? this.#groups.rebalance(now) : null;
    // This only wakes the dispatcher, so any number will do.
    if (dueAt !== null) this.#source.delays.add(0, dueAt);
    for (;;) {
      const queued = this.#firstUnread(now);
      const groups = this.#groups;
      if (groups === null) return queued;
      if (candidates.size === 0 || this.#reader.search === 'paused') return null;
      this.isAtLimit = false;
      const [rank, held] = [
        queued === null ? Infinity : this.#rankOf(queued),
        groups.held.firstFor(candidates),
      ];
      if (held <= rank || queued === null)
        return held === Infinity ? null : this.#heldMessage(numberOf(held));
      const { groupId } = queued.message;
      if (groupId === null || !groups.mustWait(groupId, rank, candidates)) return queued;
      if (!this.#hold(queued, groupId)) return null;
      this.#countSkipped(queued.message);
    }
  }

  /** Moves past the message that `peek` has just returned. */
  shift(number: number): void {
    this.#foundIn?.advance(number + 1);
    this.release(number);
  }

  /** The same for a message that is too large. Its group waits behind it. Returns false if too many are held. */
  setAside(queued: QueuedMessage): boolean {
    const { groupId } = queued.message;
    if (groupId === null || !this.#source.isScheduled) this.shift(queued.number);
    else if (!this.#hold(queued, groupId)) return false;
    else if (this.#groups?.held.has(queued.number) === true) this.#groups.markOversized(groupId);
    return true;
  }

  /** Forgets a message, if it is held. */
  release(number: number): void {
    if (this.#groups === null || this.#groups.held.size === 0) return;
    this.#groups.release(number);
    if (this.#groups.held.size === 0) this.#source.holding.delete(this);
  }

  /** Returns the only consumer that may get this message; null if any may. */
  ownerOf(message: Message): object | null {
    return this.#groups === null || message.groupId === null ? null : this.#groups.ownerOf(message.groupId);
  }

  isHoldingFor(owner: Owner): boolean {
    return this.#groups?.held.hasAnyFor(owner) === true;
  }

  /** See `MessageGroups.assign`. */
  assign(groupId: string, owner: Owner): () => void {
    return (this.#groups ??= new MessageGroups()).assign(groupId, owner);
  }

  /** See `MessageGroups.addNewcomer`. */
  addNewcomer(owner: Owner, until: number): void {
    this.#groups?.addNewcomer(owner, until);
  }

  /** See `MessageGroups.free`. */
  freeGroupOf({ groupId }: Message): boolean {
    return groupId !== null && this.#groups?.free(groupId) === true;
  }

  /** Frees the message groups of a consumer. Returns false if no message has had a group. */
  onDetached(owner: object): boolean {
    this.#groups?.onDetached(owner);
    return this.#groups !== null;
  }

  /** Reads the numbers from `from` to before `to` again. A browser shows each message only once. */
  reread(from: number, to: number, rangesMax: number): void {
    this.#groups?.reread(from, to);
    if (!this.#reader.isBrowser) for (const unread of this.#unread) unread?.add(from, to, rangesMax);
  }

  /** Call this before the queue records a new message with a priority, so that the search for it skips all others. */
  onPriority(priority: number, number: number): void {
    if (this.#reader.isPrioritized)
      this.#unreadOf(priority).skip(this.#source.priorities.throughOf(priority), number);
  }

  #levels(): readonly number[] {
    return this.#reader.isPrioritized ? this.#source.priorities.levels : DEFAULT_ONLY;
  }

  #firstUnread(now: number): QueuedMessage | null {
    for (const priority of this.#levels()) {
      const queued = this.#firstOf(priority, now);
      if (queued !== null) return queued;
    }
    return null;
  }

  #firstOf(priority: number, now: number): QueuedMessage | null {
    const source = this.#source;
    const { queue } = source;
    const unread = this.#unreadOf(priority);
    const end = Math.min(queue.next, source.priorities.throughOf(priority));
    const reader = this.#reader;
    for (let number = unread.first; number < end; number = unread.first) {
      if (reader.budget.skipsLeft <= 0) {
        reader.search = 'paused';
        break;
      }
      if (this.#ids !== null && this.#skipOthers(unread, this.#ids)) continue;
      const queued = queue.from(number);
      if (queued?.number !== number) {
        unread.advance(queued?.number ?? queue.next);
        continue;
      }
      if (source.isAvailable(number, reader.isBrowser)) {
        if (!queue.mayDeliver(queued)) break;
        if (this.#isWanted(queued, priority, now)) {
          this.#foundIn = unread;
          return queued;
        }
        this.#countSkipped(queued.message);
      } else if (reader.selector !== null || reader.isBrowser) reader.budget.skipsLeft -= UNAVAILABLE_SKIPS;
      unread.advance(number + 1);
    }
    return null;
  }

  /** Moves past messages that have none of the IDs. Returns false if the first unread one may have one. */
  #skipOthers(unread: UnreadNumbers, ids: IdSearch): boolean {
    const { first } = unread;
    const { budget } = this.#reader;
    const next = this.#source.index?.skip(first, ids, (message) => {
      this.#countSkipped(message);
      budget.skipsLeft -= decodingCostOf(message);
    });
    if (next === undefined || next === first) return false;
    budget.skipsLeft -= BLOCK_SKIPS;
    unread.advance(next);
    return true;
  }

  #isWanted({ number, message }: QueuedMessage, priority: number, now: number): boolean {
    const { selector, isBrowser, budget } = this.#reader;
    if (this.#source.isScheduled) {
      if (this.#reader.isPrioritized && message.priority !== priority) return false;
      const { deliverAt } = message;
      if (deliverAt !== null && deliverAt > now && !(this.#source.hasDeadLetters && isDeadLetter(message))) {
        if (!isBrowser) this.#source.delays.add(number, deliverAt);
        return false;
      }
    }
    if (selector === null) return true;
    const headers = this.#source.index?.headers;
    budget.skipsLeft -= decodingCostOf(message) + stepsToSelect(selector, message, headers) / SELECTOR_STEPS;
    return isSelected(selector, message, headers);
  }

  /**
   * Holds the message that was just found. Returns false at the limit. The search must get past one that comes before
   * others that are held, so for such messages the limit is twice as high. After that, all are read again.
   */
  #hold(queued: QueuedMessage, groupId: string): boolean {
    const groups = (this.#groups ??= new MessageGroups());
    const [{ held }, { limits, holding }, rank] = [groups, this.#source, this.#rankOf(queued)];
    if (!held.has(queued.number)) {
      this.isAtLimit = held.size >= limits.held && rank > held.rankMax;
      if (this.isAtLimit) return false;
      groups.hold(groupId, rank);
      holding.add(this);
    }
    this.#foundIn?.advance(queued.number + 1);
    if (held.size <= 2 * limits.held) return true;
    for (const number of held.numbers().sort((a, b) => a - b)) {
      this.release(number);
      this.reread(number, number + 1, limits.held);
    }
    return true;
  }

  /** Returns null if the store has lost it. */
  #heldMessage(number: number): QueuedMessage | null {
    const { queue } = this.#source;
    const queued = queue.get(number);
    this.#foundIn = null;
    return queued !== null && queue.mayDeliver(queued) ? queued : null;
  }

  #rankOf({ number, message }: QueuedMessage): number {
    return rankOf(number, this.#reader.isPrioritized ? message.priority : DEFAULT_PRIORITY);
  }

  #unreadOf(priority: number): UnreadNumbers {
    return (this.#unread[priority] ??= new UnreadNumbers());
  }

  #countSkipped({ bytes }: Message): void {
    this.#reader.budget.skipsLeft -= 1 + Math.floor(bytes / SKIP_BYTES);
  }
}
