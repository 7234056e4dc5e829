/**
 * Reads parts of the state back from the last durable checkpoint. The broker drops stored messages from
 * memory and reads them again when it needs them, so a backlog takes no memory. Source: PROTOCOL.md §1
 * (state).
 */
export type StoredPair = Readonly<{ key: Buffer; value: Buffer }>;

/**
 * Answers synchronously. Returned buffers are copies or never change. Bounds of ranges may have up to 1024
 * bytes. Throws `DamageError` instead of returning other bytes than were written.
 */
export interface StateReader {
  /** Returns null if there is no such key. */
  get(key: Uint8Array): Buffer | null;
  /**
   * Returns what `pick` finds in a value, without reading the rest of it; null if there is no such key. The bytes are
   * valid only during the call. Their checksum is not verified, so no change of the state may depend on them.
   */
  peek<T>(key: Uint8Array, pick: (value: Buffer) => T): T | null;
  /**
   * Returns the pairs in key order, from `from` up to but not including `to`; null: up to the end. Iterate
   * without awaiting.
   */
  range(from: Uint8Array, to: Uint8Array | null): Iterable<StoredPair>;
  /** Returns the highest key from `from` up to and including `through`; null if there is none. */
  last(from: Uint8Array, through: Uint8Array): StoredPair | null;
}

export const EMPTY_STATE: StateReader = {
  get: () => null,
  peek: () => null,
  range: () => [],
  last: () => null,
};
