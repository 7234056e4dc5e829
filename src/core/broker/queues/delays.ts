/**
 * Knows when the delayed messages that cursors have skipped are due. It keeps one time for each block of numbers, so a
 * million delayed messages need little memory.
 */

const BLOCK = 64;
/** Times are rounded up to this, because each due time costs a pass over all blocks. */
const STEP_MS = 20;

export class Delays {
  /** The earliest time of each block, by its first number. */
  readonly #blocks = new Map<number, number>();
  #dueAt = Infinity;

  /** Pair time (ms) at which the next block is due; Infinity if there is none. */
  get dueAt(): number {
    return this.#dueAt;
  }

  add(number: number, deliverAt: number): void {
    const from = number - (number % BLOCK);
    const dueAt = Math.ceil(deliverAt / STEP_MS) * STEP_MS;
    if (dueAt < (this.#blocks.get(from) ?? Infinity)) this.#blocks.set(from, dueAt);
    this.#dueAt = Math.min(this.#dueAt, dueAt);
  }

  /** Forgets the blocks that are due. Cursors must read them again, and add the messages that are still delayed. */
  takeDue(now: number, reread: (from: number, to: number) => void): void {
    this.#dueAt = Infinity;
    this.#blocks.forEach((dueAt, from) => {
      if (dueAt > now) return void (this.#dueAt = Math.min(this.#dueAt, dueAt));
      this.#blocks.delete(from);
      reread(from, from + BLOCK);
    });
  }

  clear(): void {
    this.#blocks.clear();
    this.#dueAt = Infinity;
  }
}
