/**
 * The latest pair time (ms) named by an operation. It is part of the replicated state, so the next active
 * server continues from there. Otherwise wills, sessions and messages would expire too late, by as much as
 * one server's clock was ahead of the other's.
 */
import { keyOf, timeValue } from './checkpoint/keys.ts';
import type { Ledger } from './checkpoint/ledger.ts';
import { NOWHERE } from './operations/message.ts';

export class PairTime {
  readonly #ledger: Ledger;
  #latest = 0;
  #isStored = true;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** 0 if no operation has named a time yet. */
  get latest(): number {
    return this.#latest;
  }

  passed(at: number): void {
    if (at <= this.#latest) return;
    this.#latest = at;
    this.#isStored = false;
  }

  restore(latest: number): void {
    this.#latest = latest;
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    if (this.#isStored) return;
    this.#isStored = true;
    this.#ledger.put(keyOf('time', NOWHERE), timeValue(this.#latest));
  }
}
