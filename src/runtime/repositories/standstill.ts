/**
 * Records what blocks the synchronisation of a repository on this server. Each reason is reported once, however
 * often the repository retries.
 */
export class Standstill {
  readonly #begun: (why: string) => void;
  readonly #over: () => void;
  #why: string | null = null;

  constructor(begun: (why: string) => void, over: () => void) {
    this.#begun = begun;
    this.#over = over;
  }

  /** Null while the repository is working. */
  get why(): string | null {
    return this.#why;
  }

  begin(why: string): void {
    const isNews = this.#why === null || kindOf(this.#why) !== kindOf(why);
    this.#why = why;
    if (isNews) this.#begun(why);
  }

  end(): void {
    if (this.#why === null) return;
    this.#why = null;
    this.#over();
  }
}

/** Removes sizes from the reason, because the free space on a disk differs each time. */
const kindOf = (why: string): string => why.replaceAll(/[\d.]+ (?:[KMG]i)?B\b/g, '');
