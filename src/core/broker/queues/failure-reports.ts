/**
 * Collects the messages of a declared queue that readers could not process, on the active server, and turns them into
 * operations: `requeue`, or `fail` while the pair uses journal format 3. Source: PROTOCOL.md §2 Formats.
 */
import { isDeadLetterQueue } from '../operations/dead-letters.ts';
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { OpId } from '../operations/message.ts';
import type { MayPropose, Op } from '../operations/op.ts';

type Failure = Readonly<{ numbers: readonly number[]; why: string; isFinal: boolean }>;

/** True if a message of this queue becomes a dead letter when it has failed this often. */
export const hasFailedTooOften = ({ name, settings }: DeclaredQueue, failures: number): boolean =>
  settings.failuresMax > 0 && failures >= settings.failuresMax && !isDeadLetterQueue(name);

export class FailureReports {
  #failures: Failure[] = [];

  add(failure: Failure): void {
    if (failure.numbers.length > 0) this.#failures.push(failure);
  }

  clear(): void {
    this.#failures = [];
  }

  /** Returns the operations to propose. `queue`: the queue's op ID. `at`: pair time (ms). */
  takeOps(declared: DeclaredQueue, queue: OpId, at: number, mayPropose: MayPropose): readonly Op[] {
    const failures = this.#failures;
    if (failures.length === 0) return [];
    this.clear();
    if (mayPropose('requeue'))
      return failures.map((failure) => ({ type: 'requeue', queue, isCounted: true, at, ...failure }));
    // `fail` counts only towards a limit, and would delete a dead letter.
    const hasLimit = hasFailedTooOften(declared, Infinity);
    return failures
      .filter(({ isFinal }) => isFinal || hasLimit)
      .map((failure) => ({ type: 'fail', name: declared.name, at, ...failure }));
  }
}
