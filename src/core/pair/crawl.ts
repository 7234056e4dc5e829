/**
 * Rule Crawl: decides when a disk is far slower than the other server's, and when the pair continues without it. The
 * rule only triggers Yield and Shrink and delays a grow, so no claim depends on it. Source: PROTOCOL.md §2 Crawl.
 */
import { checkPassed, type CheckResult, type UnmetNeed } from './health.ts';
import { YIELD_REASONS } from './yield.ts';

/** `changingMs`: for how long the measurements have contradicted `isSlow`. */
export type DiskSpeed = Readonly<{ isSlow: boolean; changingMs: number }>;
export const FULL_SPEED: DiskSpeed = { isSlow: false, changingMs: 0 };

/** The usual time of a write on each server. `isWaitedFor`: this server's latest writes were for clients. */
export type WriteTimes = Readonly<{ ownMs: number; peerMs: number; isWaitedFor: boolean }>;

/** A write takes at least `ms`, and `factor` times as long as on the peer. A change must last for `forMs`. */
const BECOMES_SLOW = { ms: 100, factor: 10, forMs: 10_000 };
const STAYS_SLOW = { ms: 50, factor: 3, forMs: 30_000 };

export function diskSpeedAfter(
  { isSlow, changingMs }: DiskSpeed,
  { ownMs, peerMs, isWaitedFor }: WriteTimes,
  elapsedMs: number,
): DiskSpeed {
  const { ms, factor, forMs } = isSlow ? STAYS_SLOW : BECOMES_SLOW;
  const seemsSlow = ownMs >= Math.max(ms, factor * peerMs) && (isSlow || isWaitedFor);
  if (seemsSlow === isSlow) return { isSlow, changingMs: 0 };
  return changingMs + elapsedMs < forMs
    ? { isSlow, changingMs: changingMs + elapsedMs }
    : { isSlow: seemsSlow, changingMs: 0 };
}

export function speedHealth({ isSlow, changingMs }: DiskSpeed, { ownMs, peerMs }: WriteTimes): CheckResult {
  const value = `${ownMs} ms for a write`;
  if (!isSlow) return checkPassed(value);
  const [why, remedy] =
    changingMs > 0
      ? [
          'the disk of its store was slow until a moment ago',
          `wait until it has kept up for ${STAYS_SLOW.forMs / 1000} s`,
        ]
      : [
          `the disk of its store is slow: a write takes ${ownMs} ms, and ${peerMs} ms on the other server`,
          'check that disk, its I/O limits and what else uses it, or replace it',
        ];
  return { isMet: false, value, why, remedy };
}

/** Returns why the active server continues without its standby; null if it keeps it, also to be able to yield. */
export function whyLeaveOut(own: readonly UnmetNeed[], peer: readonly UnmetNeed[]): string | null {
  if (own.some(({ need }) => YIELD_REASONS.some((reason) => reason.need === need))) return null;
  return peer.find(({ need }) => need === 'speed')?.why ?? null;
}
