/**
 * Tracks what the next checkpoint must store, and remembers what the last ones have stored. A checkpoint deletes only
 * keys that an earlier one has written, so anything that comes and goes between two checkpoints leaves no trace.
 * Checkpoints are numbered from 1 since the state was loaded. Only one is in progress at a time. Source: PROTOCOL.md
 * §1 (state).
 */
import { StateBytes } from './state-bytes.ts';
import type { Message, OpId } from '../operations/message.ts';
import type { Observation } from '../operations/observer.ts';
import { QueueTotals } from './queue-totals.ts';
import { SharedBodies } from './shared-bodies.ts';
import type { KeyChange } from './keys.ts';
import { OrphanedPages } from './orphaned-pages.ts';
import { PageCache, type PageOwner } from './page-cache.ts';
import type { QueuePage } from './page.ts';
import { inlineBytesMax, isReference, type PagingSizes } from './paging.ts';
import { StateDamage } from './state-damage.ts';
import type { StateReader } from './state-reader.ts';
import type { PagedMessage } from './stored-page.ts';

/** A part of the state that adds its changes since the last checkpoint to the checkpoint tracker. */
export interface Checkpointable {
  collect(): void;
}

/** A message in a queue or among the retained messages. */
type Held = Readonly<{ message: Message; bytes: number }>;

/** Approximate memory that a message uses in addition to its payload. */
export const MESSAGE_MEMORY_BYTES = 300;

/** Fewer pages are not worth the syncs of an early checkpoint. */
const BACKLOG_PAGES_MIN = 8;

export class CheckpointTracker {
  readonly reader: StateReader;
  readonly sizes: PagingSizes;
  readonly bodies: SharedBodies;
  readonly damage = new StateDamage();
  readonly cache: PageCache;
  readonly orphanedPages: OrphanedPages;
  /** Counts the messages in all queues that both servers keep. */
  readonly totals = new QueueTotals();
  nonEmptyQueues = 0;
  /** See `Broker.expiryVersion`. */
  expiryVersion = 0;
  /** See `Broker.observeQueues`. */
  observation: Observation | null = null;
  /** Counts the parts of the state that stay in memory. */
  readonly stateBytes = new StateBytes();
  #changes: KeyChange[] = [];
  /** The latest values given to `change`, by key. `wasStored`: an earlier checkpoint has written the key. */
  readonly #latest = new Map<string, KeyChange & Readonly<{ wasStored: boolean }>>();
  /** Parts with changes for the next checkpoint. */
  readonly #dirty = new Set<Checkpointable>();
  #checkpoint = 1;
  /** The last checkpoint whose changes the reader returns. */
  #durable = 0;
  /** Pages written by checkpoints that are not durable yet. */
  #written: Readonly<{ page: QueuePage; owner: PageOwner; isFarBack: boolean }>[] = [];
  #writtenBytes = 0;
  #freshBytes = 0;
  /** What was added to backlogs since the last checkpoint. */
  #backlog = { pages: 0, bytes: 0 };

  constructor(reader: StateReader, sizes: PagingSizes) {
    this.reader = reader;
    this.sizes = sizes;
    this.bodies = new SharedBodies(reader, sizes, this.damage);
    this.cache = new PageCache(sizes.memoryBytes);
    this.orphanedPages = new OrphanedPages(reader, this.bodies, sizes.cleanupCostMax);
  }

  /** The number of the next checkpoint. */
  get checkpoint(): number {
    return this.#checkpoint;
  }

  /** Approximate memory used by queued and retained messages that no checkpoint has stored yet. */
  get freshBytes(): number {
    return this.#freshBytes;
  }

  /** Approximate memory used by queued messages. */
  get memoryBytes(): number {
    return this.#freshBytes + this.#writtenBytes + this.cache.bytes + this.bodies.memoryBytes;
  }

  /** True if the next checkpoint would mostly write pages of backlogs. Waiting for it then saves little. */
  get isMostlyBacklog(): boolean {
    const { pages, bytes } = this.#backlog;
    return pages >= Math.max(BACKLOG_PAGES_MIN, this.#dirty.size) && 2 * bytes >= this.#freshBytes;
  }

  /** Registers a part that has changes for the next checkpoint. */
  markDirty(part: Checkpointable): void {
    this.#dirty.add(part);
  }

  /** Unregisters a part that has ended or equals its stored state again. */
  markClean(part: Checkpointable): void {
    this.#dirty.delete(part);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#changes.push({ key, value });
  }

  drop(key: Uint8Array): void {
    this.#changes.push({ key, value: null });
  }

  push(change: KeyChange): void {
    this.#changes.push(change);
  }

  /**
   * Sets or deletes a key that may change several times before the next checkpoint. `existed`: the state had the key
   * before this call.
   */
  change(key: Buffer, value: Uint8Array | null, existed: boolean): void {
    const name = key.toString('latin1');
    const wasStored = this.#latest.get(name)?.wasStored ?? existed;
    if (value === null && !wasStored) this.#latest.delete(name);
    else this.#latest.set(name, { key, value, wasStored });
  }

  /** Counts a message that was queued or retained. */
  trackUnstored({ message, bytes }: Held): void {
    this.#freshBytes += this.#holderBytes(message, bytes);
    message.refs += 1;
  }

  /** Stops counting a message that was removed before any checkpoint stored it. */
  untrackUnstored({ message, bytes }: Held): void {
    message.refs -= 1;
    this.#freshBytes -= this.#holderBytes(message, bytes);
  }

  /** The first holder counts for the body. Each further one counts for its part of a page, which must be written. */
  #holderBytes({ refs }: Message, bytes: number): number {
    if (isReference(this.sizes, refs, bytes)) return MESSAGE_MEMORY_BYTES;
    return MESSAGE_MEMORY_BYTES + (refs === 0 ? bytes : Math.min(bytes, this.sizes.pageBytes));
  }

  /** Stores a queued message with the current checkpoint. */
  storeQueued(paged: PagedMessage): void {
    const { message } = paged;
    paged.isShared = this.bodies.hold(message, paged.isShared || paged.bytes > inlineBytesMax(this.sizes));
    this.untrackUnstored(paged);
  }

  /**
   * Stores another holder with the current checkpoint. Returns true if the holder must name the message by its op ID,
   * false if it must contain the message.
   */
  storeHolder(message: Message): boolean {
    const isShared = this.bodies.hold(message);
    this.untrackUnstored({ message, bytes: message.bytes });
    return isShared;
  }

  /**
   * Packs a closed page for the next checkpoint now, and counts the page instead of its messages. Does nothing if one
   * of them may get a key of its own, which only the checkpoint decides.
   */
  pack(page: QueuePage): void {
    if (page.bytes > inlineBytesMax(this.sizes)) return;
    const fresh = [...page.fresh()];
    if (
      fresh.length === 0 ||
      fresh.some(({ message, isShared }) => isShared || message.refs > 1 || message.mayBeShared)
    )
      return;
    for (const { message, bytes } of fresh) {
      message.refs -= 1;
      page.freshBytes += bytes + MESSAGE_MEMORY_BYTES;
    }
    page.freshFrom = page.to;
    page.pack();
  }

  /** Counts a full page at the end of a backlog. Its messages will probably still be queued at the next checkpoint. */
  countBacklogPage(page: QueuePage): void {
    this.#backlog.pages += 1;
    this.#backlog.bytes += page.memoryBytes;
  }

  /** Stops counting a page that was packed by `pack`. */
  untrackPage(page: QueuePage): void {
    this.#freshBytes -= page.freshBytes;
    page.freshBytes = 0;
  }

  /**
   * The current checkpoint contains the page in its present form. The page may be dropped from memory once
   * the checkpoint is durable. That happens immediately if it was packed by `pack`, or if `isFarBack` is set.
   */
  written(page: QueuePage, owner: PageOwner, isFarBack: boolean): void {
    this.#written.push({ page, owner, isFarBack: isFarBack || page.freshBytes > 0 });
    this.#writtenBytes += page.memoryBytes;
    this.untrackPage(page);
  }

  /** Schedules the stored pages of an ended queue for deletion. */
  orphanPages(opId: OpId, first: number): void {
    this.orphanedPages.add(opId, first);
  }

  /**
   * Returns all changes since the last call, including those of the registered parts. Some values are
   * computed only when they are read.
   */
  takeChanges(): KeyChange[] {
    for (const part of this.#dirty) part.collect();
    this.#dirty.clear();
    for (const { key, value } of this.#latest.values()) this.#changes.push({ key, value });
    this.#latest.clear();
    this.#backlog = { pages: 0, bytes: 0 };
    for (const change of this.orphanedPages.collect(this.#checkpoint, this.#durable))
      this.#changes.push(change);
    for (const change of this.bodies.collect(this.#checkpoint)) this.#changes.push(change);
    this.#checkpoint += 1;
    const taken = this.#changes;
    this.#changes = [];
    return taken;
  }

  /** Call this once the reader returns everything that was taken. */
  markStored(): void {
    this.#durable = this.#checkpoint - 1;
    this.bodies.markStored(this.#durable);
    for (const { page, owner, isFarBack } of this.#written) {
      if (page.isGone || page.changedIn > this.#durable) continue;
      // The end of a long queue is not read soon, and would only push other pages out of the cache.
      if (page.live === 0 || isFarBack) {
        owner.evict(page);
        page.release();
      } else this.cache.keep(page, owner);
    }
    this.#written = [];
    this.#writtenBytes = 0;
    this.cache.trim();
  }
}
