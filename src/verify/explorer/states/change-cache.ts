/**
 * A cache for the results of changes to a part of the world, by number. Each combination of part and change is only
 * calculated once.
 */
import { NumberList, Tuples } from './tuples.ts';

export class ChangeCache {
  readonly #keys: Tuples;
  readonly #results = new NumberList();
  readonly #work: (part: number, changeId: number) => number;

  /** `work`: calculates the result; NONE if the change is left out. */
  constructor(work: (part: number, changeId: number) => number) {
    this.#keys = new Tuples(2);
    this.#work = work;
  }

  of(part: number, changeId: number): number {
    const { next } = this.#keys;
    next[0] = part;
    next[1] = changeId;
    const before = this.#keys.count;
    const number = this.#keys.add();
    if (number !== before) return this.#results.at(number);
    // If `work` calculates further changes, they belong to other `ChangeCache` objects.
    const result = this.#work(part, changeId);
    this.#results.push(result);
    return result;
  }
}
