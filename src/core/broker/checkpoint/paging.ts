/** Sizes that determine how much of the queues is in memory and how the rest is stored. */
export type PagingSizes = Readonly<{
  /** Maximum number of messages in a page, up to 65,535. */
  pageMessages: number;
  /**
   * A page that has reached this size takes no more messages. With 256 B each, about 50 messages then share
   * one put, one read and one page of LMDB's.
   */
  pageBytes: number;
  /**
   * Memory limit for stored pages that stay in memory, for all queues together. It includes what goes with
   * the pages. Bodies with keys of their own may take half as much again, and their times an eighth.
   */
  memoryBytes: number;
  /** Replaces `IdIndexes.bytesMax`. */
  idIndexBytes?: number;
  /**
   * Limit for the work that a checkpoint does to delete the pages of ended queues. Each page costs 8, and
   * each body outside its page 1.
   */
  cleanupCostMax: number;
}>;

/** A larger body has a key of its own even in a single queue, so that reading a page is always cheap. */
export const inlineBytesMax = ({ pageBytes }: PagingSizes): number => 4 * pageBytes;

/**
 * Returns true if a further copy of a message only names its body, which then gets a key of its own. Otherwise each copy
 * of a large message for many subscribers would take a page. `holders`: those that no checkpoint has stored.
 */
export const isReference = ({ pageBytes }: PagingSizes, holders: number, bytes: number): boolean =>
  holders >= 8 && bytes >= pageBytes / 16;

export const PAGING: PagingSizes = {
  pageMessages: 256,
  pageBytes: 16 * 1024,
  memoryBytes: 64 * 1024 * 1024,
  cleanupCostMax: 4096,
};
