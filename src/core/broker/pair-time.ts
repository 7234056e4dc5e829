/**
 * The latest pair time (ms) named by an operation. It is part of the replicated state, so the next active
 * server continues from there. Otherwise wills, sessions and messages would expire too late, by as much as
 * one server's clock was ahead of the other's.
 */
import { stateKey, timeValue } from './checkpoint/keys.ts';
import type { CheckpointTracker } from './checkpoint/checkpoint-tracker.ts';
import { NO_OP_ID } from './operations/message.ts';

export class PairTime {
  readonly #checkpoints: CheckpointTracker;
  #latest = 0;
  #isStored = true;

  constructor(checkpoints: CheckpointTracker) {
    this.#checkpoints = checkpoints;
  }

  /** 0 if no operation has named a time yet. */
  get latest(): number {
    return this.#latest;
  }

  advanceTo(at: number): void {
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
    this.#checkpoints.put(stateKey('time', NO_OP_ID), timeValue(this.#latest));
  }
}
