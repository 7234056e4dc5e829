/**
 * Random numbers from a seed. The same seed gives the same sequence. The generator is mulberry32: its 32 bits
 * of state are enough to choose faults.
 */
import { assert, required, type Random } from '../../../base/index.ts';

export class SimRandom implements Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  id(): string {
    return Array.from({ length: 4 }, () => this.#next().toString(16).padStart(8, '0')).join('');
  }

  unit(): number {
    return this.#next() / 2 ** 32;
  }

  /** Returns an integer from 0 to `n` - 1. */
  below(n: number): number {
    assert(Number.isSafeInteger(n) && n > 0, `a number below ${n}`);
    return Math.floor(this.unit() * n);
  }

  /** Returns one of these, each with the same probability. */
  oneOf<T>(these: readonly T[]): T {
    return required(these[this.below(these.length)], 'one of a list');
  }

  /** Chooses in proportion to whole weights. Returns undefined if the list is empty. */
  weighted<T>(list: readonly T[], weightOf: (one: T) => number): T | undefined {
    let drawn = this.below(list.reduce((sum, one) => sum + weightOf(one), 0));
    return list.find((one) => (drawn -= weightOf(one)) < 0);
  }

  /** Returns true with probability `p`. */
  chance(p: number): boolean {
    return this.unit() < p;
  }

  #next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let bits = this.#state;
    bits = Math.imul(bits ^ (bits >>> 15), bits | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return (bits ^ (bits >>> 14)) >>> 0;
  }
}
