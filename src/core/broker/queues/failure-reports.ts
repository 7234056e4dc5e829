/**
 * Collects the messages of a declared queue that readers could not process, on the active server, and turns them into
 * `requeue` operations.
 */
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';

type Failure = Pick<
  Extract<Op, { type: 'requeue' }>,
  'why' | 'isCounted' | 'isFinal' | 'annotations' | 'delayMs'
>;

/** True if a message that is not a dead letter becomes one when it has failed this often. */
export const hasFailedTooOften = ({ settings }: DeclaredQueue, failures: number): boolean =>
  settings.failuresMax > 0 && failures >= settings.failuresMax;

export class FailureReports {
  #failures: (Failure & Readonly<{ numbers: number[] }>)[] = [];
  #size = 0;
  readonly #hasExchange: () => boolean;

  constructor(hasExchange: () => boolean) {
    this.#hasExchange = hasExchange;
  }

  /** Number of messages that are reported and not proposed yet. */
  get size(): number {
    return this.#size;
  }

  /**
   * Reports that follow each other and differ only in their numbers share an operation. A dead letter for an exchange has its own,
   * because it may reach very many queues.
   */
  add(number: number, failure: Failure): void {
    const last = this.#failures.at(-1);
    const { why, isCounted, isFinal, annotations, delayMs } = failure;
    this.#size += 1;
    if (
      !(isFinal && this.#hasExchange()) &&
      last?.why === why &&
      last.isCounted === isCounted &&
      last.isFinal === isFinal &&
      last.delayMs === delayMs &&
      last.annotations === annotations
    )
      last.numbers.push(number);
    else this.#failures.push({ numbers: [number], ...failure });
  }

  clear(): void {
    this.#failures = [];
    this.#size = 0;
  }

  /** Returns the operations to propose. `queue`: the queue's op ID. `at`: pair time (ms). */
  takeOps(queue: OpId, at: number): readonly Op[] {
    const failures = this.#failures;
    if (failures.length === 0) return [];
    this.clear();
    return failures.map((failure) => ({ type: 'requeue', queue, at, ...failure }));
  }
}
