/** A STOMP COMMIT, as a place in the line of its connection's messages. Later messages and receipts wait behind it. */
import type { Refusal } from '../jms/errors.ts';
import type { QueuedWork } from '../jms/send-queue.ts';
import type { ClientTransaction } from '../jms/transactions.ts';

export type CommitDeps = Readonly<{
  /** Closes the transaction and returns it; null if it was rolled back with its connection. */
  take: () => ClientTransaction | null;
  /** The names of the destinations that it sends to. */
  names: ReadonlySet<string>;
  makesSpace: boolean;
  hasReceipt: boolean;
  onFailure: (why: Refusal) => void;
  onChange: () => void;
}>;

export class Commit implements QueuedWork {
  stage: QueuedWork['stage'] = 'queued';
  obstacle: Refusal | null = null;
  readonly #deps: CommitDeps;

  constructor(deps: CommitDeps) {
    this.#deps = deps;
  }

  get names(): Iterable<string> {
    return this.stage === 'queued' || this.stage === 'running' ? this.#deps.names : [];
  }

  get makesSpace(): boolean {
    return this.#deps.makesSpace;
  }

  start(): void {
    const { take, hasReceipt, onFailure, onChange } = this.#deps;
    const transaction = take();
    let isImmediate = true;
    this.stage = transaction === null ? 'empty' : 'running';
    transaction?.commit(
      (failure) => {
        this.stage = isImmediate && hasReceipt ? 'empty' : 'committed';
        if (failure !== null) onFailure(failure);
        if (!isImmediate) onChange();
      },
      (obstacle) => {
        this.obstacle = obstacle;
        if (!isImmediate) onChange();
      },
    );
    isImmediate = false;
  }
}
