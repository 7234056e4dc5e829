/** How many messages a batch may have. The size shrinks after a failure, and doubles again when batches succeed. */
import type { ForwardFailure } from '../core/index.ts';

/** A timeout takes long, so the size then shrinks faster. A batch with a bad message is halved to find it. */
const DIVISORS: Readonly<Record<ForwardFailure['kind'], number>> = {
  timeout: 8,
  unavailable: 8,
  unclear: 2,
  message: 2,
  later: 1,
  setUp: 1,
};
/** A larger batch is also tried after this many slow ones, because their time may not depend on their size. */
const SLOW_BATCHES = 8;

export class BatchSize {
  readonly #max: number;
  #size: number;
  /** The number of the last message in the batch that failed. */
  #failedThrough = -1;
  #slowBatches = 0;

  constructor(max: number) {
    this.#max = max;
    this.#size = max;
  }

  get value(): number {
    return this.#size;
  }

  /** `last`: the number of the batch's last message. `isSlow`: twice the time would be a timeout. */
  onConfirmed(last: number, isSlow: boolean): void {
    this.#slowBatches = isSlow ? (this.#slowBatches + 1) % SLOW_BATCHES : 0;
    if (last >= this.#failedThrough && this.#slowBatches === 0)
      this.#size = Math.min(2 * this.#size, this.#max);
  }

  onFailed(length: number, last: number, kind: ForwardFailure['kind']): void {
    if (DIVISORS[kind] === 1) return;
    this.#size = Math.ceil(length / DIVISORS[kind]);
    this.#failedThrough = last;
  }
}
