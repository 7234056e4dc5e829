/**
 * Rule Relief: the file server keeps the lock of a dead machine, so the passive claims under a second lock
 * file. This file determines when it may. Rule Write makes the claim safe, whichever server has which lock. Source:
 * PROTOCOL.md §2 Relief; REASONS.md K1 to K11.
 */
import type { PairOptions } from './options.ts';
import {
  isNewer,
  version,
  type ArbitrationRecord,
  type ClaimId,
  type Epoch,
  type Mark,
  type ShareReading,
  type Version,
} from './model.ts';

export type Relief = Readonly<{
  /** The epoch of the claim that this server follows or has taken over from. It names the relief file. */
  epoch: Epoch;
  /** `refused`: `lock.lck` was refused since the channel was lost. `allowed`: the relief file may be locked. */
  step: 'possible' | 'refused' | 'allowed';
  /** The highest number announced above R at the last read; 0 if there was none. */
  announced: Version;
}>;

/** Returns the time in which an active server that is alive has begun to remove its passive from R. */
export const reliefWait = (
  timing: Pick<PairOptions, 'pingInterval' | 'activeLockReacquisitionInterval'>,
): number => timing.pingInterval + timing.activeLockReacquisitionInterval;

/** Called when R names this server. */
export const reliefOnNaming = ({ epoch }: ArbitrationRecord): Relief => ({
  epoch,
  step: 'possible',
  announced: version(0),
});

export const reliefAt = (relief: Relief | null, step: Relief['step']): Relief | null =>
  relief === null ? null : { ...relief, step };

export const reliefOnRefusal = (relief: Relief | null): Relief | null =>
  relief?.step === 'possible' ? reliefAt(relief, 'refused') : relief;

/**
 * Decides after reading a record that names this server. `follows`: the claim that the server has followed in this
 * run without starting one of its own. A new announcement shows that the active server is alive.
 */
export function reliefOnRead(
  relief: Relief | null,
  follows: Readonly<{ claimId: ClaimId }> | null,
  reading: ShareReading,
): Relief | null {
  if (relief === null || reading.kind !== 'record' || reading.record.claimId !== follows?.claimId)
    return null;
  const announced = reading.announced ?? version(0);
  if (relief.step === 'possible') return { ...relief, announced };
  return { ...relief, announced, step: announced === relief.announced ? 'allowed' : 'refused' };
}

/**
 * Returns the relief files under which a claim may have been written. A server that takes `lock.lck` must lock
 * these too, and read their marks. The file of R's own epoch is the passive's, and is left alone.
 */
export const spentReliefs = (epochs: readonly Epoch[], reading: ShareReading): readonly Epoch[] =>
  epochs.filter((epoch) => reading.kind !== 'record' || epoch < reading.record.epoch);

/** Earlier relief files may be removed under such a record. */
export const namesBoth = ({ inSync }: ArbitrationRecord): boolean =>
  inSync.primary !== undefined && inSync.secondary !== undefined;

export const highestMark = (marks: readonly (Mark | null)[]): Mark | null =>
  marks.reduce(
    (best, mark) => (mark !== null && (best === null || isNewer(mark.stamp, best.stamp)) ? mark : best),
    null,
  );
