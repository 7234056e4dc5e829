/**
 * A page of a queue: its messages numbered from `from` up to but not including `to`. The stored state has it
 * under one key. In memory it is a list of messages, the stored bytes, or both. After a checkpoint has taken
 * the page, the page is packed when its bytes are read or before it changes, whichever comes first. In a long
 * queue, it is packed as soon as it is full. Source: PROTOCOL.md §1 (state).
 *
 * The life of a page:
 *
 *                  a checkpoint takes it          the checkpoint is durable        it is evicted
 *     ┌─────────┐ ──────────────────────> ┌───────┐ ──────────────────────> ┌────────┐ ──────────> ┌──────────────┐
 *     │ CHANGED │                         │ TAKEN │                         │ CACHED │             │ in the store │
 *     └─────────┘ <────────────────────── └───────┘                         └────────┘ <────────── └──────────────┘
 *          ^          it changes                         it changes             │      it is read
 *          └────────────────────────────────────────────────────────────────────┘
 *
 * It starts as CHANGED, with its first message. It changes when a message comes or goes, except when the
 * queue's oldest message goes, because the queue's counter records that. In any state, it is gone (`isGone`)
 * as soon as it has no message left that anything will look for.
 *
 *     CHANGED   `DurableQueue` has it among its changed pages; `changedIn` is the next checkpoint
 *     TAKEN     `CheckpointTracker` waits for the checkpoint that `changedIn` names; `isStored`, and `isClosed` if it is not small
 *     CACHED    `PageCache` may drop it; a page at the end of a long queue skips this state
 */
import { required } from '../../../base/index.ts';
import type { SharedBodies } from './shared-bodies.ts';
import { LazyChange, type KeyChange } from './keys.ts';
import { PAGED_HEAD_BYTES, packPage, unpackPage, PagedMessage } from './stored-page.ts';

/** Approximate memory that a message uses in addition to its payload. */
const PAGED_MEMORY_BYTES = 300;

export class QueuePage {
  readonly from: number;
  to: number;
  /** Number of messages left in the page. */
  live = 0;
  /** Lower numbers are stored by a checkpoint, were packed for the next one, or were settled before that. */
  freshFrom: number;
  /** What the page counts for in `CheckpointTracker.freshBytes`, if it was packed before a checkpoint took it. */
  freshBytes = 0;
  /** True if the stored state has a key for the page, or will have one after the checkpoint in progress. */
  isStored = false;
  /** The checkpoint that stores the latest change. */
  changedIn = 0;
  /** True if no more messages may be added. */
  isClosed = false;
  /** True once the queue no longer uses the page. */
  isGone = false;
  /** True if the stored page can't be read. This one then has no messages, and stays in memory in its place. */
  isDamaged = false;
  /** Size of the packed messages. */
  bytes = 0;
  readonly #bodies: SharedBodies;
  #slots: (PagedMessage | null)[] | null = [];
  #packed: Buffer | null = null;
  /** Set from the time a checkpoint takes the page until it is packed. */
  #pending: LazyChange | null = null;
  /** True if a message of the page was handed out and may still be in use. */
  #wasRead = false;

  constructor(from: number, bodies: SharedBodies) {
    this.from = from;
    this.to = from;
    this.freshFrom = from;
    this.#bodies = bodies;
  }

  /** Creates a page from its stored bytes. Messages numbered below `first` have been settled since. */
  static stored(from: number, packed: Buffer, first: number, bodies: SharedBodies): QueuePage {
    const page = new QueuePage(from, bodies);
    page.isStored = true;
    page.isClosed = true;
    page.bytes = packed.length;
    page.#packed = packed;
    page.#slots = null;
    page.#unpack(first);
    page.freshFrom = page.to;
    return page;
  }

  get wasRead(): boolean {
    return this.#wasRead;
  }

  /** Approximate memory used. */
  get memoryBytes(): number {
    return this.bytes + this.live * PAGED_MEMORY_BYTES;
  }

  /** `paged`: its number must be `to` or higher. */
  add(paged: PagedMessage): void {
    const slots = this.#slotsForChange();
    while (this.from + slots.length < paged.number) slots.push(null);
    slots.push(paged);
    this.#packed = null;
    this.to = paged.number + 1;
    this.live += 1;
    this.bytes += paged.inlineBytes + PAGED_HEAD_BYTES;
  }

  /** Returns a message that the caller may keep. */
  read(number: number): PagedMessage | null {
    this.#wasRead = true;
    return this.at(number)?.forReader() ?? null;
  }

  at(number: number): PagedMessage | null {
    return this.#all()[number - this.from] ?? null;
  }

  /** The first message numbered `number` or higher; null if the page has none. */
  after(number: number): PagedMessage | null {
    const slots = this.#all();
    for (let at = Math.max(0, number - this.from); at < slots.length; at += 1) {
      const paged = slots[at];
      if (paged !== null && paged !== undefined) return paged;
    }
    return null;
  }

  /**
   * Removes a message, which must be in the page. `isOldest`: it is the queue's oldest message. Then the
   * stored page may stay as it is, because the queue's counter records that the message is settled.
   */
  remove(paged: PagedMessage, isOldest: boolean): void {
    this.#slotsForChange()[paged.number - this.from] = null;
    this.live -= 1;
    if (!isOldest || this.live === 0) this.#packed = null;
  }

  /** A snapshot of the messages, unaffected by later changes. */
  messages(): readonly PagedMessage[] {
    return this.#all().filter((paged) => paged !== null);
  }

  /** The messages that no checkpoint has stored. */
  *fresh(): Iterable<PagedMessage> {
    if (this.freshFrom >= this.to) return;
    for (let paged = this.after(this.freshFrom); paged !== null; paged = this.after(paged.number + 1))
      yield paged;
  }

  /** Returns the page in its present form, for a checkpoint. */
  store(key: Uint8Array): KeyChange {
    this.#packPending();
    const pending = new LazyChange(key, () => this.pack());
    this.#pending = pending;
    return pending;
  }

  /** Replaces the messages by their stored bytes. They are unpacked again when they are needed. */
  pack(): Buffer {
    this.#pending = null;
    if (this.#packed !== null) return this.#packed;
    const slots = required(this.#slots, 'the messages of a page that is not packed');
    if (this.#wasRead) PagedMessage.compact(slots);
    this.#packed = packPage(this.from, slots, this.bytes);
    this.bytes = this.#packed.length;
    // Messages unpacked from the bytes don't hold on to their journal entry.
    this.#slots = null;
    this.#wasRead = false;
    return this.#packed;
  }

  /**
   * Frees the messages of a page that its queue has forgotten. Otherwise their bytes stay in memory until the next
   * full garbage collection.
   */
  release(): void {
    this.#slots = null;
    this.#packed = null;
  }

  /** Returns the messages for a change. */
  #slotsForChange(): (PagedMessage | null)[] {
    this.#packPending();
    return this.#all();
  }

  /** Packs the page before a change, so that the checkpoint gets it as it was. */
  #packPending(): void {
    this.#pending?.compute();
  }

  #all(): (PagedMessage | null)[] {
    return this.#slots ?? this.#unpack(this.from);
  }

  /** Unpacks the messages numbered `first` and above. */
  #unpack(first: number): (PagedMessage | null)[] {
    const packed = required(this.#packed, 'the bytes of a page that is packed');
    const slots: (PagedMessage | null)[] = [];
    this.live = 0;
    for (const paged of unpackPage(this.from, packed, this.#bodies)) {
      while (this.from + slots.length < paged.number) slots.push(null);
      slots.push(paged.number < first ? null : paged);
      if (paged.number >= first) this.live += 1;
    }
    this.to = Math.max(this.to, this.from + slots.length);
    this.#slots = slots;
    return slots;
  }
}
