/**
 * Records what blocks the synchronisation of a repository on this server. Each reason is reported once, however
 * often the repository retries.
 */
export class SyncBlocker {
  readonly #onBlocked: (why: string) => void;
  readonly #onCleared: () => void;
  #why: string | null = null;

  constructor(onBlocked: (why: string) => void, onCleared: () => void) {
    this.#onBlocked = onBlocked;
    this.#onCleared = onCleared;
  }

  /** Null while the repository is working. */
  get why(): string | null {
    return this.#why;
  }

  block(why: string): void {
    const hasChanged = this.#why === null || kindOf(this.#why) !== kindOf(why);
    this.#why = why;
    if (hasChanged) this.#onBlocked(why);
  }

  clear(): void {
    if (this.#why === null) return;
    this.#why = null;
    this.#onCleared();
  }
}

/** Removes sizes from the reason, because the free space on a disk differs each time. */
const kindOf = (why: string): string => why.replaceAll(/[\d.]+ (?:[KMG]i)?B\b/g, '');
