/**
 * Estimates how long clients wait in a failover, for each kind of failure, from the timeouts in the profile and
 * the speed of the share. These are not upper limits. Source: PROTOCOL.md §2 Write (a claim syncs four times), §4;
 * docs/reference/performance.md has measurements.
 */
import { reliefWait, type PairOptions } from '../pair/index.ts';
import type { FailoverEstimate } from '../../reports/index.ts';
import type { ShareKind } from './mount.ts';

export type FailoverFacts = Readonly<{
  timing: PairOptions;
  share: ShareKind | 'witness';
  /** How long the share takes to store 4 KiB; null if not measured. */
  shareMs: number | null;
  /** Time from the death of a process until the other machine gets its lock; null if not measured. */
  freeMs: number | null;
}>;

const STEPS_MS = 30;
const USUAL = { shareMs: 5, freeMs: 100 } as const;

export function estimateFailovers({ timing, share, shareMs, freeMs }: FailoverFacts): FailoverEstimate[] {
  const claim = claimMs(shareMs);
  const free = freeMs ?? USUAL.freeMs;
  const { peerTimeout, keeperTimeout, ackTimeout, diskTimeout } = timing;
  const powerCut = powerCutMs({ timing, isWitness: share === 'witness', shareMs });
  return [
    { what: 'you switch over', ms: claim },
    { what: 'a server process dies', ms: free + claim },
    {
      what: 'the cable between the servers breaks',
      ms: peerTimeout + timing.activeLockReacquisitionInterval / 2 + claim,
    },
    { what: 'a server freezes', ms: Math.max(peerTimeout, keeperTimeout) + free + claim },
    { what: 'the disk of the standby hangs', ms: ackTimeout + claim },
    { what: 'the disk of the active server hangs', ms: diskTimeout + free + claim },
    // If both servers are on one machine, neither survives a power failure.
    ...(share === 'local' ? [] : [{ what: 'a machine loses power', ms: powerCut }]),
  ];
}

const claimMs = (shareMs: number | null): number => 4 * (shareMs ?? USUAL.shareMs) + STEPS_MS;

/** Returns the time from a power cut until the standby accepts clients. */
export function powerCutMs({
  timing,
  isWitness,
  shareMs = null,
}: Readonly<{ timing: PairOptions; isWitness: boolean; shareMs?: number | null }>): number {
  // A witness frees the lock before the other server counts as dead. With a share, the first attempt to take the lock
  // and the wait of rule Relief follow.
  const relief = isWitness ? 0 : timing.activeLockReacquisitionInterval / 2 + reliefWait(timing);
  return timing.peerTimeout + timing.pingInterval + relief + claimMs(shareMs);
}
