/**
 * Rule Progress: how long the active server waits for its standby, and how long a standby that has kept clients
 * waiting stays out of the record. The rule only triggers a shrink and delays a grow, so no claim depends on it.
 * Source: PROTOCOL.md §2 Progress; REASONS.md B4, P1 to P3.
 */
import type { PairOptions } from './options.ts';

export type ProgressTimes = Pick<PairOptions, 'ackTimeout' | 'ackDelayMax'>;

/** Whether a shrink would be written. `doubtful`: the server has the lock, but a health check has failed. */
export type ShrinkOutlook = 'possible' | 'doubtful' | 'impossible';

/** The part of `ackDelayMax` that is left for the shrink itself. */
const SHRINK_FRACTION = 1 / 20;

/**
 * Returns why the standby counts as lost; null if the active server keeps waiting. `idleMs`: the time without
 * progress. `waitedMs`: the age of the oldest entry that it has not stored.
 */
export function whyTooSlow(
  { idleMs, waitedMs }: Readonly<{ idleMs: number; waitedMs: number }>,
  { ackTimeout, ackDelayMax }: ProgressTimes,
  shrink: ShrinkOutlook,
): string | null {
  // A shrink that fails ends the service, which is worse than a slow one.
  if (shrink === 'impossible') return null;
  if (idleMs >= ackTimeout) return `it has made no progress for ${ackTimeout} ms (timing.ackTimeout)`;
  return shrink === 'possible' && waitedMs >= ackDelayMax * (1 - SHRINK_FRACTION)
    ? `a message would wait for it longer than ${ackDelayMax} ms (timing.ackDelayMax)`
    : null;
}

/** These are multiples of `ackTimeout`. */
const [NOTICEABLE_WAIT, PAUSE_MAX] = [1 / 5, 60] as const;

export const isNoticeable = (waitMs: number, { ackTimeout }: ProgressTimes): boolean =>
  waitMs >= NOTICEABLE_WAIT * ackTimeout;

/**
 * Returns the number of the standby's failures in a row, after a shrink. `requiredMs`: how long it had been required.
 * `waitedMs`: how long the oldest entry has waited for the shrink.
 */
export function failuresAfterShrink(
  before: number,
  { requiredMs, waitedMs }: Readonly<{ requiredMs: number; waitedMs: number }>,
  times: ProgressTimes,
): number {
  const earlier = requiredMs - waitedMs >= PAUSE_MAX * times.ackTimeout ? 0 : before;
  return isNoticeable(waitedMs, times) ? earlier + 1 : earlier;
}

/** Returns the time from a shrink until the next grow may begin. */
export const rejoinPauseMs = (failures: number, { ackTimeout }: ProgressTimes): number =>
  failures < 2 ? 0 : Math.min(PAUSE_MAX, 2 ** (failures - 1)) * ackTimeout;
