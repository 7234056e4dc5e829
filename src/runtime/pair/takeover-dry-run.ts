/**
 * A dry run of a takeover: runs the steps of the state machine from the present state of a passive. Each effect
 * gets the result that it gets if everything works, and none is executed. Source: PROTOCOL.md §2 Claim, §4.
 */
import {
  claimId,
  hold,
  lockId,
  pairId,
  stateOf,
  version,
  type PairFact,
  type PairEffect,
  type PairSnapshot,
  type PairStep,
  type ShareReading,
  type stepPair,
  type StoreView,
  type TimerFact,
} from '../../core/pair/index.ts';
import type { StateName } from '../../base/index.ts';

export type DryRunState = Readonly<{
  snapshot: PairSnapshot;
  store: StoreView;
  step: typeof stepPair;
}>;

/** More than a claim needs. The loop normally ends when there is nothing left to answer. */
const STEPS_MAX = 20;

/**
 * Returns the state that this server would reach after losing its active server, if the share contains what
 * this store saw last.
 */
export function takeoverDryRun({ snapshot, store, step }: DryRunState): StateName {
  const facts: (PairFact | TimerFact)[] = [{ type: 'channelLost', why: 'in thought' }];
  let at = snapshot;
  for (let steps = 0; steps < STEPS_MAX; steps += 1) {
    const fact = facts.shift();
    if (fact === undefined) break;
    const taken = step(at, fact);
    at = taken.snapshot;
    facts.push(...resultsOf(taken, store));
  }
  return stateOf(at);
}

function resultsOf({ effects, timers }: PairStep, store: StoreView): (PairFact | TimerFact)[] {
  const results = effects.flatMap((effect) => resultOf(effect, store) ?? []);
  if (results.length > 0) return results;
  // Without answers, the machine is waiting for a timer.
  return timers.flatMap((timer) => (timer.type === 'startTimer' ? [timer.fact] : [])).slice(0, 1);
}

/** Returns null if the effect has no result. */
function resultOf(effect: PairEffect, store: StoreView): PairFact | null {
  switch (effect.type) {
    case 'askGateway':
      return { type: 'gatewayAnswered' };
    case 'restJournal':
      return {
        type: 'journalRested',
        ids: { claimId: claimId('thought'), pairId: pairId('thought'), lockId: lockId('thought') },
      };
    case 'readShare':
      return { type: 'shareRead', reading: assumedReading(store), store };
    case 'takeLock':
      return { type: 'lockTaken', hold: hold(1), reading: assumedReading(store), store };
    case 'bindPorts':
      return { type: 'portsBound' };
    case 'writeRecord':
      return {
        type: 'recordWritten',
        record: { ...effect.draft, version: version(Math.max(effect.replaces, effect.above) + 1) },
      };
    case 'saveRecordSeen':
      return { type: 'recordSaved' };
    case 'openEpoch':
      return { type: 'epochOpened', store };
    default:
      return null;
  }
}

/** The contents of the share, if nobody has written to it since this store saw it. */
const assumedReading = ({ recordSeen }: StoreView): ShareReading =>
  recordSeen === null
    ? { kind: 'none', mark: null }
    : { kind: 'record', record: recordSeen, isSettled: true, mark: null };
