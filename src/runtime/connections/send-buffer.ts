/** The messages of one sender that are read and not stored yet, in their order, and the memory that they take. */
import type { MemoryBudget } from './memory-budget.ts';

/** Above this part of the connection's budget or of that for all, no further message is read. */
const READING_PART = 0.5;

export type Buffered<T> = {
  readonly item: T;
  readonly bytes: number;
  /** False if it was read although the connection's budget had no space for it. */
  readonly isGranted: boolean;
  /** Its memory outside of that budget, which counts only in the shared one. */
  extraBytes: number;
};

export class SendBuffer<T> {
  readonly #budget: MemoryBudget;
  readonly #entries: Buffered<T>[] = [];
  #bytes = 0;
  #notGranted = 0;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  get entries(): readonly Buffered<T>[] {
    return this.#entries;
  }

  /** The size of the messages as they were read. */
  get bytes(): number {
    return this.#bytes;
  }

  /** True if there is no memory to read a further message. */
  get isFull(): boolean {
    return this.#notGranted > 0;
  }

  add(item: T, bytes: number): Buffered<T> {
    const entry = { item, bytes, isGranted: this.#budget.take(bytes, READING_PART) === null, extraBytes: 0 };
    this.#entries.push(entry);
    this.#bytes += bytes;
    if (!entry.isGranted) {
      this.#notGranted += 1;
      this.grow(entry, bytes);
    }
    return entry;
  }

  /** Counts further memory that the message takes. */
  grow(entry: Buffered<T>, bytes: number): void {
    entry.extraBytes += bytes;
    this.#budget.addExtra(bytes);
  }

  take(count: number, from = 0): readonly Buffered<T>[] {
    const taken = this.#entries.splice(from, count);
    for (const { bytes, isGranted, extraBytes } of taken) {
      this.#bytes -= bytes;
      if (isGranted) this.#budget.giveBack(bytes);
      else this.#notGranted -= 1;
      this.#budget.addExtra(-extraBytes);
    }
    return taken;
  }
}
