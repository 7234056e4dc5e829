/**
 * A server binds its ports before the record names it as active. Source: PROTOCOL.md §2 Claim; REASONS.md G1.
 */
import { expect, test } from 'vitest';
import {
  claimId,
  hold,
  lockId,
  contextOf,
  pairId,
  stepOf,
  type PairFact,
} from '../../../src/core/pair/index.ts';
import { active, becomesPassive, hello, machineAfter, reading, record, store } from './samples.ts';

const ids = { claimId: claimId('fresh'), pairId: pairId('pair'), lockId: lockId('lock') };
const refused: PairFact = { type: 'portsRefused', why: 'another program has port 1884' };
const locks = (name: 'primary' | 'secondary'): readonly PairFact[] => [
  { type: 'journalRested', ids },
  { type: 'lockTaken', hold: hold(1), reading: reading(record()), store: store(name) },
];

/** Returns a PASSIVE server that has lost its active and has taken the lock. */
const takesOver: readonly PairFact[] = [
  ...becomesPassive({ ...active, lockHeld: true }),
  { type: 'channelLost', why: '' },
  { type: 'gatewayAnswered' },
  { type: 'journalRested', ids },
  {
    type: 'lockTaken',
    hold: hold(1),
    reading: reading(record()),
    store: store('secondary', { recordSeen: record() }),
  },
];

test('the ports are bound under the lock and before the record is written (Claim)', () => {
  const locked = machineAfter('secondary', takesOver);
  expect(locked.effects).toEqual([{ type: 'bindPorts' }]);

  const bound = machineAfter('secondary', [...takesOver, { type: 'portsBound' }]);
  expect(bound.effects.map(({ type }) => type)).toEqual(['writeRecord']);
});

test('a passive that does not get its ports writes nothing, gives the lock back and tries again later (Claim; REASONS.md G1)', () => {
  const step = machineAfter('secondary', [...takesOver, refused]);

  expect(stepOf(step.snapshot)).toBe('PASSIVE.pausing');
  expect(step.effects).toEqual([{ type: 'releaseLock' }]);
  expect(contextOf(step.snapshot).why).toBe('another program has port 1884');
  expect(step.timers.some((timer) => timer.type === 'startTimer')).toBe(true);
});

test('with the peer there it is the turn of that one (Claim, Turn)', () => {
  const step = machineAfter('primary', [
    { type: 'started' },
    { type: 'channelUp', mine: hello('primary'), theirs: hello('secondary') },
    ...locks('primary'),
    refused,
  ]);

  expect(stepOf(step.snapshot)).toBe('WAITING.yielding');
  expect(step.effects).toEqual([
    { type: 'releaseLock' },
    { type: 'tellCannotClaim', why: 'another program has port 1884' },
  ]);
});
