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
import { type Counter, counterValue, keyOf, numberIn, pageKey } from '../checkpoint/keys.ts';
import type { Ledger } from '../checkpoint/ledger.ts';
import { Page } from '../checkpoint/page.ts';
import type { StoredPair } from '../checkpoint/state-reader.ts';
import { PagedMessage } from '../checkpoint/stored-page.ts';
import type { Marks, Queued } from '../operations/delivery.ts';
import type { Message, Place } from '../operations/message.ts';
import type { MessageQueue } from './queue.ts';

/** If a queue is entirely in memory and has no more messages than this, `end` removes them immediately. */
const END_MAX = 1000;

/** A page stays open for more messages if a checkpoint finds it smaller than this part of the page size. */
const SMALL_PART = 1 / 8;

/**
 * A queue is long if its messages would fill this many of the largest pages. A new message then waits so long that
 * the garbage collector would have to copy it, which costs more than to pack and unpack it.
 */
const LONG_PAGES = 4;
/** With this many, it is a backlog. A reader that only lags for a moment does not get there. */
const BACKLOG_PAGES = 64;

export class DurableQueue implements MessageQueue {
  readonly place: Place;
  expiringThrough: number;
  readonly #ledger: Ledger;
  /** The pages in memory, ordered by number. */
  #pages: Page[] = [];
  /** The page used last. */
  #near: Page | null = null;
  /** All lower numbers are settled. */
  #first: number;
  #next: number;
  #length: number;
  #bytes: number;
  /** True if the stored state has the queue's counter, in its present form or an older one. */
  #wasStored: boolean;
  /** True if the queue is registered with the checkpoint tracker for the next checkpoint. */
  #isTouched = false;
  /** Pages that the next checkpoint must store. */
  readonly #changed = new Set<Page>();
  /** First numbers of the pages that the next checkpoint must delete. */
  #emptied: number[] = [];

  /** `stored`: the counter in the stored state; null for a new queue. */
  constructor(place: Place, ledger: Ledger, stored: Counter | null = null) {
    this.place = place;
    this.#ledger = ledger;
    this.#first = stored?.first ?? 0;
    this.#next = stored?.next ?? 0;
    this.expiringThrough = this.#next;
    this.#length = stored?.messages ?? 0;
    this.#bytes = stored?.bytes ?? 0;
    this.#wasStored = stored !== null;
    ledger.waiting.came(this.#length, this.#bytes);
    if (stored === null) this.#touch();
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

  get counter(): Counter {
    return { next: this.#next, first: this.#first, messages: this.#length, bytes: this.#bytes };
  }

  add(message: Message, marks: Marks): Queued {
    const paged = new PagedMessage(this.#next, marks, message);
    const page = this.#tail(message.bytes);
    page.add(paged);
    this.#willChange(page);
    this.#next += 1;
    if (message.expiresAt !== null) this.expiringThrough = this.#next;
    this.#length += 1;
    this.#bytes += paged.bytes;
    this.#ledger.waiting.came(1, paged.bytes);
    this.#ledger.began(paged);
    this.#touch();
    return paged;
  }

  skip(count: number): number {
    const first = this.#next;
    this.#next += count;
    if (this.#length === 0) this.#closeUp();
    this.#touch();
    return first;
  }

  get(number: number): Queued | null {
    return this.#pageOf(number)?.read(number) ?? null;
  }

  from(number: number): Queued | null {
    let at = Math.max(number, this.#first);
    while (at < this.#next && this.#length > 0) {
      const page = this.#seek(at);
      if (page === null) return null;
      const paged = page.after(at);
      if (paged !== null) {
        // Skips the settled numbers before this one from now on.
        if (number <= this.#first) this.#first = paged.number;
        return page.read(paged.number);
      }
      at = page.to;
    }
    return null;
  }

  *since(number: number): Iterable<Queued> {
    for (let queued = this.from(number); queued !== null; queued = this.from(queued.number + 1)) yield queued;
  }

  remove(number: number): Queued | null {
    const page = this.#pageOf(number);
    const paged = page?.at(number) ?? null;
    if (page === null || paged === null) return null;
    const isOldest = page.from <= this.#first && page.after(this.#first) === paged;
    page.remove(paged, isOldest);
    this.#length -= 1;
    this.#bytes -= paged.bytes;
    this.#ledger.waiting.went(1, paged.bytes);
    if (number >= page.freshFrom) this.#ledger.gone(paged);
    else if (paged.isShared) this.#ledger.bodies.release(paged.place);
    if (!isOldest || page.live === 0) this.#willChange(page);
    if (page.live === 0 && page.isStored) {
      page.isStored = false;
      this.#emptied.push(page.from);
    }
    this.#touch();
    if (isOldest || this.#length === 0) this.#closeUp();
    return paged;
  }

  end(): void {
    if (this.#length <= END_MAX && this.#isAllHere())
      for (const { number } of this.#pages.flatMap((page) => page.messages())) this.remove(number);
    this.#dropEmptied();
    // The checkpoint tracker deletes the stored pages little by little. Messages on changed pages are removed now.
    for (const page of this.#changed) for (const { number } of page.messages()) this.remove(number);
    this.#dropEmptied();
    if (this.#length > 0) this.#ledger.leave(this.place, this.#first);
    if (this.#wasStored) this.#ledger.drop(keyOf('counter', this.place));
    this.#ledger.waiting.went(this.#length, this.#bytes);
    this.#length = 0;
    this.#bytes = 0;
    this.#closeUp();
    this.#ledger.untouch(this);
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    this.#dropEmptied();
    for (const page of this.#changed) this.#collectPage(page);
    this.#changed.clear();
    this.#ledger.put(keyOf('counter', this.place), counterValue(this.counter));
    this.#wasStored = true;
    this.#isTouched = false;
  }

  #collectPage(page: Page): void {
    const ledger = this.#ledger;
    const isEndOfBacklog = this.#isEndOfBacklog(page);
    if (page.live > 0) {
      for (const paged of page.fresh()) ledger.stores(paged);
      page.freshFrom = page.to;
      page.isStored = true;
      if (page.bytes >= ledger.sizes.pageBytes * SMALL_PART) page.isClosed = true;
      ledger.push(page.store(pageKey(this.place, page.from)));
    }
    ledger.written(page, this, isEndOfBacklog && page.isClosed);
  }

  #isEndOfBacklog({ freshFrom, to, wasRead }: Page): boolean {
    return freshFrom < to && !wasRead && this.#length >= BACKLOG_PAGES * this.#ledger.sizes.pageMessages;
  }

  /** Drops a page from memory. It must be empty or equal to its stored form. */
  forget(page: Page): void {
    const at = this.#indexBefore(page.from + 1);
    if (this.#pages[at] === page) this.#pages.splice(at, 1);
    if (this.#near === page) this.#near = null;
  }

  #dropEmptied(): void {
    for (const from of this.#emptied) this.#ledger.drop(pageKey(this.place, from));
    this.#emptied = [];
  }

  #touch(): void {
    if (this.#isTouched) return;
    this.#isTouched = true;
    this.#ledger.touch(this);
  }

  #willChange(page: Page): void {
    page.changedIn = this.#ledger.checkpoint;
    this.#changed.add(page);
    this.#ledger.cache.drop(page);
  }

  /** Returns the page for the next message. */
  #tail(bytes: number): Page {
    const { pageMessages, pageBytes } = this.#ledger.sizes;
    const last = this.#pages.at(-1);
    const takesIt =
      last !== undefined &&
      !last.isClosed &&
      this.#next - last.from < pageMessages &&
      (last.bytes + bytes <= pageBytes || last.live === 0);
    if (takesIt) return last;
    // Later pages may leave memory before this one, which must not grow over them then.
    if (last !== undefined) last.isClosed = true;
    if (last !== undefined && this.#isEndOfBacklog(last)) this.#ledger.backlogged(last);
    if (last?.wasRead === false && this.#length >= LONG_PAGES * pageMessages) this.#ledger.pack(last);
    const page = new Page(this.#next, this.#ledger.bodies);
    this.#pages.push(page);
    return page;
  }

  /** Moves `#first` to the oldest message, as far as the pages in memory show it. */
  #closeUp(): void {
    if (this.#length === 0) {
      this.#first = this.#next;
      for (const page of this.#pages) this.#letGo(page);
      this.#pages = [];
      return;
    }
    for (let page = this.#pages[0]; page !== undefined && page.from <= this.#first; page = this.#pages[0]) {
      const oldest = page.after(this.#first);
      if (oldest !== null) {
        this.#first = oldest.number;
        return;
      }
      this.#first = Math.max(this.#first, page.to);
      this.#letGo(page);
      this.#pages.shift();
    }
  }

  /** Drops an empty page that nothing will read any more. */
  #letGo(page: Page): void {
    page.isGone = true;
    this.#ledger.pageGone(page);
    this.#changed.delete(page);
    this.#ledger.cache.drop(page);
    if (this.#near === page) this.#near = null;
  }

  // Pages that are not in memory ----------------------------------------------------------------------------

  /** Returns the page that contains this number; null if there is none. */
  #pageOf(number: number): Page | null {
    if (number < this.#first || number >= this.#next) return null;
    const near = this.#near;
    if (near !== null && near.from <= number && number < near.to) return near;
    const at = this.#indexBefore(number + 1);
    const before = this.#pages[at];
    if (before !== undefined && number < before.to) return this.#use(before);
    const page = this.#fetchUpTo(number, before);
    return page !== null && number < page.to ? page : null;
  }

  /** Returns the page that contains this number, or else the next page; null if there is none. */
  #seek(number: number): Page | null {
    const near = this.#near;
    if (near !== null && near.from <= number && number < near.to) return near;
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
  #fetchUpTo(number: number, before: Page | undefined): Page | null {
    const { place } = this;
    return this.#fetched(this.#ledger.reader.last(pageKey(place, before?.to ?? 0), pageKey(place, number)));
  }

  /**
   * Returns the first page after `number`, from the store or from memory. No page may contain `number`
   * itself.
   */
  #fetchFrom(number: number): Page | null {
    const at = this.#indexBefore(number + 1);
    const after = this.#pages[at + 1];
    const end = after?.from ?? this.#next;
    for (const stored of this.#ledger.reader.range(pageKey(this.place, number), pageKey(this.place, end))) {
      const page = this.#fetched(stored);
      if (page !== null) return page;
    }
    const before = this.#pages[at];
    if (before !== undefined) before.to = end;
    return after === undefined ? null : this.#use(after);
  }

  #fetched(stored: StoredPair | null): Page | null {
    if (stored === null) return null;
    const { cache, bodies } = this.#ledger;
    const page = Page.stored(numberIn(stored.key), stored.value, this.#first, bodies);
    if (page.live === 0) return null;
    this.#pages.splice(this.#indexBefore(page.from) + 1, 0, page);
    cache.keep(page, this);
    cache.trim();
    this.#near = page;
    return page;
  }

  #use(page: Page): Page {
    this.#near = page;
    this.#ledger.cache.use(page);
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
  #isAllHere(): boolean {
    let here = 0;
    for (const { live } of this.#pages) here += live;
    return here === this.#length;
  }
}
