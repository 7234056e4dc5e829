/**
 * A queue that both servers keep, for a session or a group, and its storage in checkpoints. It is a row of
 * pages (see page.ts). Stored pages are in memory only while they are in use. So a backlog of any length
 * costs no memory, and a server that starts or takes over doesn't have to read it. Messages settled before
 * the next checkpoint are never written.
 *
 * Anything between two pages in memory is only in the store, as the last durable checkpoint left it. So a page stays
 * in memory from its first change until the checkpoint that contains it is durable. The exception is an empty page
 * before the oldest message: it may go immediately, because nothing reads there. The queue's keys contain the ID of
 * the operation that began it. Source: PROTOCOL.md §1 (state).
 */
import {
  type QueueCounter,
  counterValue,
  stateKey,
  numberInKey,
  opIdText,
  pageKey,
} from '../checkpoint/keys.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { isReference } from '../checkpoint/paging.ts';
import { QueuePage } from '../checkpoint/page.ts';
import type { StoredPair } from '../checkpoint/state-reader.ts';
import { PagedMessage, queuedTimes, readMessage } from '../checkpoint/stored-page.ts';
import type { ObservedQueue } from '../operations/observer.ts';
import type { DeliveryFlags, QueuedMessage } from '../operations/delivery.ts';
import type { Message, OpId } from '../operations/message.ts';
import { DamagedMessages, type DamageFound, type MessageCopy, type Recount } from './damaged-messages.ts';
import type { MessageQueue } from './message-queue.ts';

/** If a queue is entirely in memory and has no more messages than this, `end` removes them immediately. */
export const END_MAX = 1000;

/** A page stays open for more messages if a checkpoint finds it smaller than this part of the page size. */
const SMALL_PART = 1 / 8;

/**
 * A queue is long if its messages would fill this many of the largest pages. A new message then waits so long that
 * the garbage collector would have to copy it, which costs more than to pack and unpack it.
 */
const LONG_PAGES = 4;
/** With this many, it is a backlog. A reader that only lags for a moment does not get there. */
const BACKLOG_PAGES = 64;

/** The number in the key that stands for pages which the store is missing, or has in another version. */
const MISCOUNTED = Number.MAX_SAFE_INTEGER;

const NO_OWNER: ObservedQueue['owner'] = { kind: 'session', name: '' };

export class DurableQueue implements MessageQueue {
  readonly opId: OpId;
  /** Its queue or session sets this. */
  owner = NO_OWNER;
  expiringThrough: number;
  expiresFrom = 0;
  readonly #checkpoints: CheckpointTracker;
  /** The pages in memory, ordered by number. */
  #pages: QueuePage[] = [];
  /** The page used last. */
  #lastUsed: QueuePage | null = null;
  /** All lower numbers are settled. */
  #first: number;
  #next: number;
  #length: number;
  #bytes: number;
  /** True if the stored state has the queue's counter, in its present form or an older one. */
  #wasStored: boolean;
  /** True if the queue is registered with the checkpoint tracker for the next checkpoint. */
  #isDirty = false;
  /** Pages that the next checkpoint must store. */
  readonly #changed = new Set<QueuePage>();
  /** First numbers of the pages that the next checkpoint must delete. */
  #emptied: number[] = [];
  /** The result of `oldestAt`, until that message is removed. */
  #oldest: Readonly<{ number: number; at: number | null }> | null = null;
  #damaged: DamagedMessages | null = null;

  /** `stored`: the counter in the stored state; null for a new queue. */
  constructor(opId: OpId, checkpoints: CheckpointTracker, stored: QueueCounter | null = null) {
    this.opId = opId;
    this.#checkpoints = checkpoints;
    this.#first = stored?.first ?? 0;
    this.#next = stored?.next ?? 0;
    this.expiringThrough = this.#next;
    this.#length = stored?.messages ?? 0;
    this.#bytes = stored?.bytes ?? 0;
    this.#wasStored = stored !== null;
    checkpoints.totals.add(this.#length, this.#bytes);
    if (this.#length > 0) checkpoints.nonEmptyQueues += 1;
    if (stored === null) this.#markDirty();
  }

  get length(): number {
    return this.#length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get next(): number {
    return this.#next;
  }

  get oldestAt(): number | null {
    if (this.#length === 0) return null;
    if (this.#oldest === null) {
      const queued = this.from(0);
      this.#oldest = queued && { number: queued.number, at: queuedTimes(queued).arrivedAt ?? null };
    }
    return this.#oldest?.at ?? null;
  }

  get counter(): QueueCounter {
    return { next: this.#next, first: this.#first, messages: this.#length, bytes: this.#bytes };
  }

  add(message: Message, flags: DeliveryFlags): QueuedMessage {
    const paged = new PagedMessage(this.#next, flags, message);
    paged.isShared = isReference(this.#checkpoints.sizes, message.refs, message.bytes);
    const page = this.#tail(paged.isShared ? 0 : message.bytes);
    page.add(paged);
    this.#markChanged(page);
    this.#next += 1;
    if (this.#length === 0) {
      this.expiresFrom = Infinity;
      this.#checkpoints.nonEmptyQueues += 1;
    }
    if (message.expiresAt !== null) {
      this.expiringThrough = this.#next;
      this.expiresFrom = Math.min(this.expiresFrom, message.expiresAt);
      this.#checkpoints.expiryVersion += 1;
    }
    this.#length += 1;
    this.#bytes += paged.bytes;
    this.#checkpoints.totals.add(1, paged.bytes);
    this.#checkpoints.trackUnstored(paged);
    this.#damaged?.count(paged, 1);
    this.#markDirty();
    this.#checkpoints.observation?.added(this, paged);
    return paged;
  }

  skip(count: number): number {
    const first = this.#next;
    this.#next += count;
    if (this.#length === 0) this.#advanceHead();
    this.#markDirty();
    return first;
  }

  get(number: number): QueuedMessage | null {
    const page = this.#pageOf(number);
    if (page?.isDamaged === true) return this.#damage.placeholder(number, this.#checkpoints.damage);
    const paged = page?.read(number) ?? null;
    if (paged === null) this.#mayDiffer();
    return paged !== null && this.#isLeftOut(paged) ? null : paged;
  }

  from(number: number): QueuedMessage | null {
    let at = Math.max(number, this.#first);
    const { damage } = this.#checkpoints;
    this.#mayDiffer();
    while (at < this.#next && !this.#isEmpty()) {
      const page = this.#seek(at);
      if (page === null) break;
      const paged = page.after(at);
      if (paged !== null && !this.#isLeftOut(paged)) {
        // Skips the settled numbers before this one from now on.
        if (number <= this.#first && this.#damaged === null) this.#first = paged.number;
        return page.read(paged.number);
      }
      // A full queue now drops other messages than it would with a whole store.
      if (page.isDamaged && damage.isApplying) damage.lowerAccuracy('diverged');
      at = paged === null ? page.to : paged.number + 1;
    }
    if (number <= this.#first && this.#length > 0 && this.#damaged === null) this.#miscounted();
    return null;
  }

  *since(number: number): Iterable<QueuedMessage> {
    for (let queued = this.from(number); queued !== null; queued = this.from(queued.number + 1)) yield queued;
  }

  remove(number: number): QueuedMessage | null {
    const page = this.#pageOf(number);
    if (page?.isDamaged === true) return this.#removeUnreadable(number);
    const paged = page?.at(number) ?? null;
    if (page === null || paged === null) return null;
    this.#checkpoints.observation?.removed(this, paged);
    const isOldest = page.from <= this.#first && page.after(this.#first) === paged;
    page.remove(paged, isOldest);
    if (number === this.#oldest?.number) this.#oldest = null;
    this.#damaged?.count(paged, -1);
    this.#subtract(Math.min(1, this.#length), Math.min(paged.bytes, this.#bytes));
    if (number >= page.freshFrom) this.#checkpoints.untrackUnstored(paged);
    else if (paged.isShared) this.#checkpoints.bodies.release(paged.opId);
    if (!isOldest || page.live === 0) this.#markChanged(page);
    if (this.#isEmpty() && page.isStored && this.#hasMoreThan(page)) this.#miscounted();
    if (page.live === 0 && page.isStored) {
      page.isStored = false;
      this.#emptied.push(page.from);
    }
    this.#markDirty();
    if (isOldest || this.#length === 0) this.#advanceHead();
    return paged;
  }

  onOverflow(message: Message, isAdded: boolean): void {
    this.#checkpoints.observation?.overflowed(this, message, isAdded);
  }

  end(): void {
    if (this.#length > 0) this.#checkpoints.observation?.cleared(this, this.since(0));
    if (this.#length <= END_MAX && this.#isAllInMemory())
      for (const { number } of this.#pages.flatMap((page) => page.messages())) this.remove(number);
    this.#dropEmptied();
    // The checkpoint tracker deletes the stored pages little by little. Messages on changed pages are removed now.
    for (const page of this.#changed) for (const { number } of page.messages()) this.remove(number);
    this.#dropEmptied();
    if (!this.#isEmpty()) this.#checkpoints.orphanPages(this.opId, this.#first);
    if (this.#wasStored) this.#checkpoints.drop(stateKey('counter', this.opId));
    this.#subtract(this.#length, this.#bytes);
    this.#forgetDamage();
    this.#advanceHead();
    this.#checkpoints.markClean(this);
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    // If the store has none of the messages that are left either, this finds out.
    if (this.#length > 0 && this.#pages.every(({ live }) => live === 0)) this.from(0);
    this.#dropEmptied();
    for (const page of this.#changed) this.#collectPage(page);
    this.#changed.clear();
    this.#checkpoints.put(stateKey('counter', this.opId), counterValue(this.counter));
    this.#wasStored = true;
    this.#isDirty = false;
  }

  #collectPage(page: QueuePage): void {
    const checkpoints = this.#checkpoints;
    const isEndOfBacklog = this.#isEndOfBacklog(page);
    if (page.live > 0) {
      if (page.bytes >= checkpoints.sizes.pageBytes * SMALL_PART) page.isClosed = true;
      for (const paged of page.fresh()) {
        const { inlineBytes } = paged;
        checkpoints.storeQueued(paged);
        if (paged.isShared) page.bytes -= inlineBytes;
      }
      page.freshFrom = page.to;
      page.isStored = true;
      checkpoints.push(page.store(pageKey(this.opId, page.from)));
    }
    checkpoints.written(page, this, isEndOfBacklog && page.isClosed);
  }

  #isEndOfBacklog({ freshFrom, to, wasRead }: QueuePage): boolean {
    return freshFrom < to && !wasRead && this.#length >= BACKLOG_PAGES * this.#checkpoints.sizes.pageMessages;
  }

  /** Drops a page from memory. It must be empty or equal to its stored form. */
  evict(page: QueuePage): void {
    const at = this.#indexBefore(page.from + 1);
    if (this.#pages[at] === page) this.#pages.splice(at, 1);
    if (this.#lastUsed === page) this.#lastUsed = null;
  }

  #subtract(messages: number, bytes: number): void {
    if (this.#length > 0) this.#checkpoints.nonEmptyQueues -= 1;
    this.#length -= messages;
    if (this.#length > 0) this.#checkpoints.nonEmptyQueues += 1;
    this.#bytes -= bytes;
    this.#checkpoints.totals.subtract(messages, bytes);
  }

  #dropEmptied(): void {
    for (const from of this.#emptied) this.#checkpoints.drop(pageKey(this.opId, from));
    this.#emptied = [];
  }

  #markDirty(): void {
    if (this.#isDirty) return;
    this.#isDirty = true;
    this.#checkpoints.markDirty(this);
  }

  #markChanged(page: QueuePage): void {
    page.changedIn = this.#checkpoints.checkpoint;
    this.#changed.add(page);
    this.#checkpoints.cache.drop(page);
  }

  /** Returns the page for the next message. */
  #tail(bytes: number): QueuePage {
    const { pageMessages, pageBytes } = this.#checkpoints.sizes;
    const last = this.#pages.at(-1);
    const fits =
      last !== undefined &&
      !last.isClosed &&
      this.#next - last.from < pageMessages &&
      (last.bytes + bytes <= pageBytes || last.live === 0);
    if (fits) return last;
    // Later pages may leave memory before this one, which must not grow over them then.
    if (last !== undefined) last.isClosed = true;
    if (last !== undefined && this.#isEndOfBacklog(last)) this.#checkpoints.countBacklogPage(last);
    if (last?.wasRead === false && this.#length >= LONG_PAGES * pageMessages) this.#checkpoints.pack(last);
    const page = new QueuePage(this.#next, this.#checkpoints.bodies);
    this.#pages.push(page);
    return page;
  }

  /** Moves `#first` to the oldest message, as far as the pages in memory show it. */
  #advanceHead(): void {
    if (this.#isEmpty()) {
      this.#first = this.#next;
      for (const page of this.#pages) this.#discardPage(page);
      this.#pages = [];
      return;
    }
    for (let page = this.#pages[0]; page !== undefined && page.from <= this.#first; page = this.#pages[0]) {
      if (page.isDamaged) return;
      const oldest = page.after(this.#first);
      if (oldest !== null) {
        this.#first = oldest.number;
        return;
      }
      this.#first = Math.max(this.#first, page.to);
      this.#discardPage(page);
      this.#pages.shift();
    }
  }

  /** Drops an empty page that nothing will read any more. */
  #discardPage(page: QueuePage): void {
    page.isGone = true;
    this.#checkpoints.untrackPage(page);
    this.#changed.delete(page);
    this.#checkpoints.cache.drop(page);
    if (this.#lastUsed === page) this.#lastUsed = null;
  }

  // Pages that are not in memory ----------------------------------------------------------------------------

  /** Returns the page that contains this number; null if there is none. */
  #pageOf(number: number): QueuePage | null {
    if (number < this.#first || number >= this.#next) return null;
    const lastUsed = this.#lastUsed;
    if (lastUsed !== null && lastUsed.from <= number && number < lastUsed.to) return lastUsed;
    const at = this.#indexBefore(number + 1);
    const before = this.#pages[at];
    if (before !== undefined && number < before.to) return this.#use(before);
    const page = this.#fetchUpTo(number, before);
    return page !== null && number < page.to ? page : null;
  }

  /** Returns the page that contains this number, or else the next page; null if there is none. */
  #seek(number: number): QueuePage | null {
    const lastUsed = this.#lastUsed;
    if (lastUsed !== null && lastUsed.from <= number && number < lastUsed.to) return lastUsed;
    const at = this.#indexBefore(number + 1);
    const before = this.#pages[at];
    if (before !== undefined && number < before.to) return this.#use(before);
    // If a page begins where this one ends, `#fetchFrom` finds it.
    if (before === undefined || number > before.to) {
      const page = this.#fetchUpTo(number, before);
      if (page !== null && number < page.to) return page;
    }
    return this.#fetchFrom(number);
  }

  /**
   * Reads the last stored page that begins after `before` and at or before `number`. Returns null if all its
   * messages are settled.
   */
  #fetchUpTo(number: number, before: QueuePage | undefined): QueuePage | null {
    const { opId } = this;
    try {
      return this.#fetched(
        this.#checkpoints.reader.last(pageKey(opId, before?.to ?? 0), pageKey(opId, number)),
      );
    } catch (error) {
      return this.#damagedPage(error, number);
    }
  }

  /**
   * Returns the first page after `number`, from the store or from memory. No page may contain `number`
   * itself.
   */
  #fetchFrom(number: number): QueuePage | null {
    const at = this.#indexBefore(number + 1);
    const after = this.#pages[at + 1];
    const end = after?.from ?? this.#next;
    try {
      for (const stored of this.#checkpoints.reader.range(
        pageKey(this.opId, number),
        pageKey(this.opId, end),
      )) {
        const page = this.#fetched(stored);
        if (page !== null) return page;
      }
    } catch (error) {
      return this.#damagedPage(error, number);
    }
    const before = this.#pages[at];
    if (before !== undefined) before.to = end;
    return after === undefined ? null : this.#use(after);
  }

  #fetched(stored: StoredPair | null): QueuePage | null {
    if (stored === null) return null;
    const { cache, bodies } = this.#checkpoints;
    const page = QueuePage.stored(numberInKey(stored.key), stored.value, this.#first, bodies);
    if (page.live === 0) return null;
    this.#pages.splice(this.#indexBefore(page.from) + 1, 0, page);
    cache.keep(page, this);
    cache.trim();
    this.#lastUsed = page;
    return page;
  }

  #use(page: QueuePage): QueuePage {
    this.#lastUsed = page;
    this.#checkpoints.cache.use(page);
    return page;
  }

  /** The index in `#pages` of the last page that begins before `number`; -1 if there is none. */
  #indexBefore(number: number): number {
    let [low, high] = [0, this.#pages.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#pages[middle]?.from ?? Infinity) < number) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** True if all messages of the queue are in memory. */
  #isAllInMemory(): boolean {
    let inMemory = 0;
    for (const { live } of this.#pages) inMemory += live;
    return inMemory === this.#length;
  }

  // Damage in the store (rule Repair) -----------------------------------------------------------------------

  get damagedFrom(): number {
    return this.#damaged?.first ?? Infinity;
  }

  mayDeliver(queued: QueuedMessage): boolean {
    if (readMessage(queued) === null) this.#damage.bodies.add(queued.number);
    return queued.number < this.damagedFrom;
  }

  onFull(): void {
    const { damage } = this.#checkpoints;
    if (this.#damaged?.isLengthUnknown === true && damage.isApplying && damage.accuracy === 'estimated')
      damage.lowerAccuracy('diverged');
    this.#mayDiffer();
  }

  /** Call this for a page that is damaged in the store. If it is still in memory, the next checkpoint writes it again. */
  onDamaged(from: number): void {
    const page = this.#pageOf(Math.max(from, this.#first));
    if (page?.from === from && !page.isDamaged) this.#markChanged(page);
    // All its messages are settled.
    else if (page?.from !== from && from < this.#first) this.#emptied.push(from);
    this.#markDirty();
  }

  /** True if `findDamaged` may find more than what only a check would. */
  get mayBeDamaged(): boolean {
    return !this.#isEmpty() && (this.#damaged !== null || this.#checkpoints.bodies.damaged.size > 0);
  }

  /** Reads all pages, to count their messages and to find the damaged ones. Yields the size of each page. */
  *findDamaged(): Generator<number, DamageFound | null> {
    const damaged = this.#damage;
    damaged.recount = null;
    try {
      for (;;) {
        const recount = (damaged.recount ??= { before: 0, end: this.#next, messages: 0, bytes: 0 });
        if (this.#damaged !== damaged) return null;
        if (recount.before < recount.end) {
          yield this.#recountPage(damaged, recount);
          continue;
        }
        const missing = this.#length - recount.messages;
        if (missing !== 0 && damaged.pages.size === 0) this.#miscounted();
        const isDamaged = damaged.first < Infinity || damaged.isMiscounted;
        return isDamaged ? damaged.found(missing, this.#first, this.#checkpoints.sizes.pageMessages) : null;
      }
    } finally {
      if (this.#damaged === damaged && damaged.first === Infinity && !damaged.isMiscounted)
        this.#damaged = null;
    }
  }

  #recountPage(damaged: DamagedMessages, recount: Recount): number {
    const at = Math.max(recount.before, this.#first);
    const page = at < recount.end ? this.#seek(at) : null;
    recount.before = page?.to ?? recount.end;
    for (const paged of page?.messages() ?? []) {
      if (paged.number >= at && paged.number < recount.end) damaged.count(paged, 1);
      if (!this.#isLeftOut(paged)) damaged.bodies.delete(paged.number);
    }
    return page?.bytes ?? 0;
  }

  /** Returns true if the store has a page beyond the queue's end. Its counter is outdated then. */
  hasPageBeyondEnd(): boolean {
    const { opId } = this;
    return this.#checkpoints.reader.last(pageKey(opId, this.#next), pageKey(opId, MISCOUNTED)) !== null;
  }

  /** Returns what this store can tell the other server about a message. */
  copyOf(number: number): MessageCopy {
    const page = this.#pageOf(number);
    const paged = page?.read(number) ?? null;
    const message = readMessage(paged);
    if (paged !== null) return message === null ? 'unknown' : new PagedMessage(number, paged, message);
    const mayBeLost = page?.isDamaged === true || this.#damaged?.isMiscounted === true;
    return number >= this.#next || mayBeLost ? 'unknown' : 'settled';
  }

  /** Takes what the other server has for a damaged message. That of a damaged page waits for `replaceDamagedPages`. */
  addCopy(number: number, copy: Exclude<MessageCopy, 'unknown'>): void {
    const checkpoints = this.#checkpoints;
    if (this.#pageOf(number)?.isDamaged === true) return void this.#damage.copies.set(number, copy);
    const change = copy === 'settled' ? null : checkpoints.bodies.recover(copy.message);
    if (change !== null) checkpoints.push(change);
  }

  /**
   * Replaces the damaged pages by the copies of their messages, and corrects the count. Does nothing if another page was
   * found since `findDamaged`.
   */
  replaceDamagedPages(): void {
    const damaged = this.#damaged;
    const recount = damaged?.recount ?? null;
    if (damaged === null || recount === null || recount.before < recount.end) return;
    for (const page of damaged.pages) {
      const { to } = page;
      for (const paged of damaged.recovered(page, this.#first)) {
        page.add(paged);
        this.#checkpoints.trackUnstored(paged);
        recount.messages += 1;
        recount.bytes += paged.bytes;
      }
      page.to = to;
      page.isDamaged = false;
      this.#emptied.push(page.from);
      this.#markChanged(page);
    }
    this.#subtract(this.#length - recount.messages, this.#bytes - recount.bytes);
    this.expiresFrom = 0;
    this.#checkpoints.expiryVersion += 1;
    this.#forgetDamage();
    this.#markDirty();
    this.#advanceHead();
  }

  #forgetDamage(): void {
    if (this.#damaged === null) return;
    for (const from of [MISCOUNTED, ...Array.from(this.#damaged.pages, (page) => page.from)])
      this.#checkpoints.damage.pages.delete(pageKey(this.opId, from).toString('hex'));
    this.#damaged = null;
  }

  get #damage(): DamagedMessages {
    return (this.#damaged ??= new DamagedMessages());
  }

  #isEmpty(): boolean {
    return this.#length === 0 && this.#damaged?.isLengthUnknown !== true;
  }

  /** Returns true if messages are left besides those that were removed from this page. */
  #hasMoreThan(page: QueuePage): boolean {
    if (page.live === 0 && page.to < this.#next) this.#seek(page.to);
    return this.#pages.some(({ live }) => live > 0);
  }

  #miscounted(): void {
    const { damage } = this.#checkpoints;
    const key = pageKey(this.opId, MISCOUNTED).toString('hex');
    this.#damage.isMiscounted = true;
    damage.pages.add(key);
    damage.onFound?.({
      key,
      why: `the stored messages of the queue ${opIdText(this.opId)} don't match its count`,
    });
    this.#mayDiffer();
  }

  /** Call this if an operation depends on which messages the queue has. */
  #mayDiffer(): void {
    const { damage } = this.#checkpoints;
    if (this.#damaged?.isMiscounted === true && damage.isApplying) damage.lowerAccuracy('diverged');
  }

  /** Returns true if its body is known to be damaged. Operations still get such a message, because few read its body. */
  #isLeftOut({ opId, number }: PagedMessage): boolean {
    const { bodies, damage } = this.#checkpoints;
    if (!bodies.isDamaged(opId) || damage.isApplying) return false;
    this.#damage.bodies.add(number);
    return true;
  }

  #removeUnreadable(number: number): QueuedMessage | null {
    const removed = this.get(number);
    if (removed === null) return null;
    this.#damage.removed.add(number);
    this.#subtract(Math.min(1, this.#length), 0);
    this.#markDirty();
    return removed;
  }

  /** Puts an empty page in the place of the one that a read has failed on, up to the next page. */
  #damagedPage(error: unknown, sought: number): QueuePage {
    const { damage, bodies, reader } = this.#checkpoints;
    const key = damage.keyIn(error, pageKey(this.opId, sought));
    const page = new QueuePage(numberInKey(key), bodies);
    damage.pages.add(key.toString('hex'));
    const at = this.#indexBefore(page.from) + 1;
    page.to = this.#pages[at]?.from ?? this.#next;
    try {
      const [next] = reader.range(pageKey(this.opId, page.from + 1), pageKey(this.opId, page.to));
      if (next !== undefined) page.to = numberInKey(next.key);
    } catch (further) {
      page.to = numberInKey(damage.keyIn(further, pageKey(this.opId, page.to)));
    }
    page.isClosed = page.isDamaged = true;
    this.#pages.splice(at, 0, page);
    this.#damage.addPage(page);
    return page;
  }
}
