/**
 * Keeps recently used stored pages in memory because they may be needed again. All queues share one limit in
 * bytes.
 */
import type { QueuePage } from './page.ts';

/** The queue that a page belongs to. `evict` drops the page from memory. */
export type PageOwner = Readonly<{ evict: (page: QueuePage) => void }>;

type CacheEntry = Readonly<{ owner: PageOwner; bytes: number }>;

export class PageCache {
  readonly #bytesMax: number;
  /** Ordered by last use, most recent last. */
  readonly #kept = new Map<QueuePage, CacheEntry>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds a page. It stays at least until the next `trim`. */
  keep(page: QueuePage, owner: PageOwner): void {
    this.drop(page);
    const bytes = page.memoryBytes;
    this.#kept.set(page, { owner, bytes });
    this.#bytes += bytes;
  }

  /** Marks the page as used. */
  use(page: QueuePage): void {
    const kept = this.#kept.get(page);
    if (kept === undefined) return;
    this.#kept.delete(page);
    this.#kept.set(page, kept);
  }

  /** Removes a page that is gone or differs from its stored form. */
  drop(page: QueuePage): void {
    const kept = this.#kept.get(page);
    if (kept === undefined) return;
    this.#kept.delete(page);
    this.#bytes -= kept.bytes;
  }

  /** Drops the least recently used pages until the rest fit. The page used last always stays. */
  trim(): void {
    for (const [page, { owner }] of this.#kept) {
      if (this.#bytes <= this.#bytesMax || this.#kept.size === 1) return;
      this.drop(page);
      owner.evict(page);
    }
  }
}
