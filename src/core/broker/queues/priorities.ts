/**
 * Knows which priorities a queue has. Its messages stay in the order of their arrival, and a cursor searches them once
 * for each priority. So a queue without priorities costs nothing, and one with them no memory for each message.
 */
import { ByteReader, ByteWriter } from '../../../base/index.ts';
import { readList, writeList } from '../operations/content-codec.ts';
import { DEFAULT_PRIORITY } from '../operations/message.ts';

export const DEFAULT_ONLY: readonly number[] = [DEFAULT_PRIORITY];

export class Priorities {
  /** By priority: no message from this number on has it. */
  readonly #through = new Map<number, number>();
  #levels = DEFAULT_ONLY;

  /** The priorities that messages have had, highest first. Always has the default. */
  get levels(): readonly number[] {
    return this.#levels;
  }

  /** No message from this number on has the priority. */
  throughOf(priority: number): number {
    return priority === DEFAULT_PRIORITY ? Infinity : (this.#through.get(priority) ?? 0);
  }

  /** Records the newest message, whose priority is not the default. */
  add(priority: number, number: number): void {
    if (!this.#through.has(priority)) this.#levels = [priority, ...this.#levels].sort((a, b) => b - a);
    this.#through.set(priority, number + 1);
  }

  /** Returns the stored form; null if all messages have had the default. */
  value(): Buffer | null {
    const levels = this.#levels.filter((priority) => priority !== DEFAULT_PRIORITY);
    if (levels.length === 0) return null;
    const writer = new ByteWriter(32);
    writeList(writer, levels, (priority) => writer.u8(priority).u64(this.throughOf(priority)));
    return writer.take();
  }

  restore(value: Buffer): void {
    const reader = new ByteReader(value);
    readList(reader, () => this.add(reader.u8(), reader.u64() - 1));
  }
}
