/**
 * Finds out if a transaction has lost commands with an earlier connection. The client numbers all its commands. After a failover
 * it sends those of a transaction again with their old numbers, but never its acknowledgements.
 */
import type { Request } from './answers.ts';

export class CommandNumbers<Transaction> {
  /** For each transaction that is watched, the first number after its start that has not arrived here. */
  readonly #missing = new Map<Transaction, number>();

  /** Call this for each command of the connection. */
  onCommand({ commandId }: Request): void {
    if (this.#missing.size === 0) return;
    for (const [transaction, missing] of this.#missing)
      if (commandId === missing) this.#missing.set(transaction, missing + 1);
  }

  watch(transaction: Transaction, begin: Request): void {
    this.#missing.set(transaction, begin.commandId + 1);
  }

  /** Stops watching. Returns false if a number up to that of `last` is missing. */
  isUnbroken(transaction: Transaction, last: Request): boolean {
    const missing = this.#missing.get(transaction) ?? last.commandId + 1;
    this.#missing.delete(transaction);
    return missing === last.commandId + 1;
  }

  forget(transaction: Transaction): void {
    this.#missing.delete(transaction);
  }
}
