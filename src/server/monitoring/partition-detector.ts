/**
 * Detects a network partition: the other server is active although it can't be reached, for example because the cable
 * between the servers is cut. The lock holder regularly writes a mark to the share, and records that it continues
 * alone. Only texts and alerts use this, not the pair itself.
 */
import { otherServer } from '../../base/index.ts';
import { CHECK_INTERVAL_MS, serves, type Mark, type PairOptions } from '../../core/pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';

/**
 * One check of the share may fail, and one write of the mark may be late. With the default timing, a holder that has
 * failed counts as gone after at most 8 s: one check to see its last mark, and 6 s without another.
 */
export function isPeerActive(
  { server, state, isNamed, peer }: Pick<ReportedStatus, 'server' | 'state' | 'isNamed' | 'peer'>,
  { mark, markAgeMs }: Readonly<{ mark: Mark | null; markAgeMs: number }>,
  timing: Pick<PairOptions, 'activeLockReacquisitionInterval'>,
): boolean {
  const isMoving = markAgeMs < 2 * (CHECK_INTERVAL_MS + timing.activeLockReacquisitionInterval);
  return (
    peer.state === 'DEAD' && !serves(state) && !isNamed && mark?.holder === otherServer(server) && isMoving
  );
}
