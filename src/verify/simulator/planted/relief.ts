/** Bugs in rule Relief, one for each of its clauses. Source: PROTOCOL.md §2 Relief; REASONS.md K2 to K10. */
import {
  contextOf,
  serves,
  stateOf,
  type PairEffect,
  type PairSnapshot,
  type ShareReading,
} from '../../../core/pair/index.ts';
import type { Plant } from '../pair/plant.ts';
import { arbiterWithReadings, arbiterWith, stepWithEffects } from './wrappers.ts';

/** Every attempt to take the lock may use the relief file of R's epoch, in any state and any run. */
const anyAttempt =
  (applies: (state: string) => boolean): NonNullable<Plant['arbiter']> =>
  (arbiter, host, share) =>
    arbiterWith(arbiter, {
      lock: (lockTimeoutMs, relief) => {
        const reading = share.reading();
        const isWrong = reading.kind === 'record' && applies(host.server?.pair.state ?? '');
        return arbiter.lock(lockTimeoutMs, isWrong ? reading.record.epoch : relief);
      },
    });

export const reliefByAnyRun = (): Plant => ({ arbiter: anyAttempt((state) => state === 'WAITING') });

export const reliefAtOnce = (): Plant => ({ arbiter: anyAttempt((state) => state === 'PASSIVE') });

export const reliefMarkUnread = (): Plant => ({ share: { leavesOut: 'reliefMarks' } });

export const reliefLockIgnored = (): Plant => ({ share: { leavesOut: 'reliefLocks' } });

export const announcementUnseen = (): Plant => ({
  arbiter: (arbiter) => arbiterWithReadings(arbiter, unannounced),
});

function unannounced(reading: ShareReading): ShareReading {
  if (reading.kind !== 'record') return reading;
  const { announced: _, ...bare } = reading;
  return bare;
}

/** `applies`: the steps whose effects lose their relief file. */
const withoutRelief = (applies: (snapshot: PairSnapshot) => boolean): Plant => ({
  step: (step) => (snapshot, fact) =>
    (applies(snapshot) ? stepWithEffects(step, (effect) => [plain(effect)]) : step)(snapshot, fact),
});

const plain = (effect: PairEffect): PairEffect =>
  effect.type === 'takeLock' ? { type: 'takeLock', isPatient: effect.isPatient } : effect;

export const noRelief = (): Plant => withoutRelief(() => true);

export const reliefOnlyOnce = (): Plant => withoutRelief((snapshot) => serves(stateOf(snapshot)));

export const noReliefAfterHandover = (): Plant =>
  withoutRelief((snapshot) => contextOf(snapshot).met !== null);
