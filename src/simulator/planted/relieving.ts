/** Bugs in rule Relief, one for each of its clauses. Source: PROTOCOL.md §2 Relief; REASONS.md K2 to K10. */
import {
  memoryOf,
  serves,
  stateOf,
  type PairOrder,
  type PairSnapshot,
  type ShareReading,
} from '../../core/pair/index.ts';
import type { Plant } from '../pair/plant.ts';
import { arbiterSeeing, arbiterWith, stepOrdering } from './substitutes.ts';

/** Every attempt to take the lock may use the relief file of R's epoch, in any state and any run. */
const anyAttempt =
  (isMeant: (state: string) => boolean): NonNullable<Plant['arbiter']> =>
  (arbiter, host, share) =>
    arbiterWith(arbiter, {
      lock: (patienceMs, relief) => {
        const reading = share.reading();
        const isWrong = reading.kind === 'record' && isMeant(host.server?.pair.state ?? '');
        return arbiter.lock(patienceMs, isWrong ? reading.record.epoch : relief);
      },
    });

export const reliefByAnyRun = (): Plant => ({ arbiter: anyAttempt((state) => state === 'WAITING') });

export const reliefAtOnce = (): Plant => ({ arbiter: anyAttempt((state) => state === 'PASSIVE') });

export const reliefMarkUnread = (): Plant => ({ share: { leavesOut: 'reliefMarks' } });

export const reliefLockIgnored = (): Plant => ({ share: { leavesOut: 'reliefLocks' } });

export const announcementUnseen = (): Plant => ({
  arbiter: (arbiter) => arbiterSeeing(arbiter, unannounced),
});

function unannounced(reading: ShareReading): ShareReading {
  if (reading.kind !== 'record') return reading;
  const { announced: _, ...bare } = reading;
  return bare;
}

/** `isMeant`: the steps whose effects lose their relief file. */
const withoutRelief = (isMeant: (snapshot: PairSnapshot) => boolean): Plant => ({
  step: (step) => (snapshot, fact) =>
    (isMeant(snapshot) ? stepOrdering(step, (order) => [plain(order)]) : step)(snapshot, fact),
});

const plain = (order: PairOrder): PairOrder =>
  order.type === 'takeLock' ? { type: 'takeLock', isPatient: order.isPatient } : order;

export const noRelief = (): Plant => withoutRelief(() => true);

export const reliefOnlyOnce = (): Plant => withoutRelief((snapshot) => serves(stateOf(snapshot)));

export const noReliefAfterHandover = (): Plant =>
  withoutRelief((snapshot) => memoryOf(snapshot).met !== null);
