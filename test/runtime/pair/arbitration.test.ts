/**
 * The result of an older order is not mistaken for that of the last one. Found by the explorer: a shrink that
 * was given up was written late. Its answer was taken for that of a later claim, and an epoch was opened
 * twice. Source: PROTOCOL.md §2 Claim, Shrink.
 */
import { expect, test } from 'vitest';
import { contextOf, firstStep, hold, version, type PairFact } from '../../../src/core/pair/index.ts';
import type { LockOutcome, WriteOutcome } from '../../../src/ports/index.ts';
import { HealthResults } from '../../../src/runtime/pair/health-results.ts';
import { Arbitration } from '../../../src/runtime/pair/arbitration.ts';
import { defaultTiming } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { reading, record, store } from '../../core/pair/samples.ts';

const context = contextOf(
  firstStep({ me: 'primary', timing: defaultTiming, mayFoundAlone: false, mayRefill: false }).snapshot,
);

/** An arbitration whose arbiter answers when the test says so. */
function arbitration(): {
  arbitration: Arbitration;
  told: PairFact[];
  locks: ((outcome: LockOutcome) => void)[];
  writes: ((outcome: WriteOutcome) => void)[];
} {
  const told: PairFact[] = [];
  const locks: ((outcome: LockOutcome) => void)[] = [];
  const writes: ((outcome: WriteOutcome) => void)[] = [];
  const view = new Arbitration({
    arbiter: {
      read: async () => ({ kind: 'unreachable', why: 'not asked here' }),
      lock: () => new Promise((settle) => locks.push(settle)),
      write: () => new Promise((settle) => writes.push(settle)),
      release: async () => undefined,
      committed: () => undefined,
      close: async () => undefined,
    },
    gateway: { isReachable: async () => true },
    replica: { saveRecordSeen: async () => undefined, view: () => store('primary') },
    health: new HealthResults(new SimClock(), () => undefined),
    lockHealth: { onRead: () => undefined, onAttempt: () => undefined, isHeldByNeither: false },
    standing: () => ({ state: 'WAITING', context, store: store('primary') }),
    clock: new SimClock(),
    log: { write: () => undefined },
    appendStopNoteEntries: async () => false,
    follows: () => undefined,
    emit: (fact) => told.push(fact),
  });
  return { arbitration: view, told, locks, writes };
}

const held: LockOutcome = { kind: 'held', hold: hold(1), reading: reading(record()) };

test('of two tries for the lock only what comes of the last one is told (Claim)', async () => {
  const { arbitration: view, told, locks } = arbitration();
  const first = view.takeLock(0);
  const last = view.takeLock(0);
  locks[0]?.(held);
  await first;
  expect(told).toEqual([]);

  locks[1]?.({ kind: 'refused', holder: 'secondary' });
  await last;
  expect(told.map(({ type }) => type)).toEqual(['lockRefused']);
});

test('of two record writes only what comes of the last one is told (Shrink, Claim)', async () => {
  const { arbitration: view, told, writes } = arbitration();
  const { version: _version, ...draft } = record();
  const order = {
    type: 'writeRecord',
    hold: hold(1),
    replaces: version(8),
    draft,
    above: version(8),
    repairs: false,
  } as const;
  const first = view.writeRecord({ ...order, purpose: 'shrink' });
  const last = view.writeRecord({ ...order, purpose: 'claim' });
  writes[0]?.({ kind: 'written', record: record() });
  await first;
  expect(told).toEqual([]);

  writes[1]?.({ kind: 'unresolved', why: 'test' });
  await last;
  expect(told.map(({ type }) => type)).toEqual(['recordUnresolved']);
});
