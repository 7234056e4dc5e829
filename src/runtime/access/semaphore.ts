/** Limits how much work runs at a time. Waiting callers get a slot in turn. */

export class Semaphore {
  #free: number;
  /** In the order in which they started to wait. */
  readonly #waiting = new Set<() => void>();

  constructor(slots: number) {
    this.#free = slots;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    await new Promise<void>((resolve) => {
      const acquire = (): void => {
        if (this.tryAcquire(acquire)) resolve();
      };
      acquire();
    });
    return work().finally(() => this.release());
  }

  /** Takes a slot. If none is free, returns false, and calls `onFree` once when one is. */
  tryAcquire(onFree: () => void): boolean {
    if (this.#free === 0) {
      this.#waiting.add(onFree);
      return false;
    }
    this.#free -= 1;
    return true;
  }

  release(): void {
    this.#free += 1;
    for (const onFree of this.#waiting) {
      if (this.#free === 0) return;
      this.#waiting.delete(onFree);
      onFree();
    }
  }
}

/** For slow hashes, each of which keeps a CPU busy for a tenth of a second. */
export class HashSemaphore extends Semaphore {
  constructor() {
    super(2);
  }
}
