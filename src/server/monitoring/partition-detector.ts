/**
 * Detects a network partition: the other server is active although it can't be reached, for example because the cable
 * between the servers is cut. The lock holder regularly writes a mark to the share, and records that it continues
 * alone. Only texts and alerts use this, not the pair itself.
 */
import { otherServer } from '../../base/index.ts';
import { serves, type Mark } from '../../core/pair/index.ts';
import type { ReportedStatus } from '../../core/verdict/index.ts';

/** A waiting server reads the mark at least every five seconds. */
const MARK_AGE_MS_MAX = 15_000;

export class PartitionDetector {
  #last: string | null = null;
  #movedAt = -Infinity;

  /** `now`: milliseconds of a monotonic clock. */
  isPeerActive(
    { server, state, isNamed, peer }: Pick<ReportedStatus, 'server' | 'state' | 'isNamed' | 'peer'>,
    mark: Mark | null,
    now: number,
  ): boolean {
    if (mark !== null && mark.holder === otherServer(server) && mark.at !== this.#last) {
      // The first mark may be old.
      if (this.#last !== null) this.#movedAt = now;
      this.#last = mark.at;
    }
    return peer.state === 'DEAD' && !serves(state) && !isNamed && now - this.#movedAt < MARK_AGE_MS_MAX;
  }
}
