/**
 * Offers that arrive too early or are outdated. If a session is offered to a peer that still considers itself
 * active, the peer ignores it. Found by the explorer: the channel is cut, the passive claims, and the channel
 * returns before the old active server has shrunk. It receives the offer first, and only then reports that it
 * is no longer active. Source: PROTOCOL.md §2 Fence, §3 (WAITING: channel up, peer serves and has decided).
 */
import { expect, test } from 'vitest';
import {
  claimId,
  epoch,
  hold,
  lockId,
  pairId,
  stateOf,
  version,
  type PairFact,
  type PairEffect,
  type PairStep,
  type StateReport,
} from '../../../src/core/pair/index.ts';
import { hello, machineAfter, reading, record, serving, stamp, store } from './samples.ts';

/** Returns the state of the secondary after these facts, and its orders after the last one. */
const after = (facts: readonly PairFact[]): PairStep => machineAfter('secondary', facts);

const report = (change: Partial<StateReport>): PairFact => ({
  type: 'peerReported',
  report: {
    previous: 'ACTIVE',
    present: 'WAITING',
    serving: null,
    stamp: stamp(4, 104),
    lockHeld: false,
    why: '',
    ...change,
  },
});

const shrinking = hello('primary', {
  report: {
    ...hello('primary').report,
    present: 'ACTIVE',
    serving: { epoch: epoch(4), claimId: claimId('claim-4'), number: 1 },
  },
});
const claimed = record({
  version: version(10),
  epoch: epoch(5),
  claimId: claimId('claim-5'),
  holder: 'secondary',
  inSync: { secondary: store('secondary').storeId },
});
const secondary = hello('secondary');

/**
 * The secondary claims while the channel is down. It then connects to the primary, which is still ACTIVE,
 * before its epoch is open.
 */
const claims: readonly PairFact[] = [
  { type: 'started' },
  { type: 'forceAsked', request: { by: 'test', why: 'the claim is what the test is not about', at: '' } },
  {
    type: 'journalRested',
    ids: { claimId: claimId('claim-5'), pairId: pairId('pair'), lockId: lockId('lock') },
  },
  { type: 'lockTaken', hold: hold(1), reading: reading(record()), store: store('secondary') },
  { type: 'portsBound' },
  { type: 'channelUp', mine: secondary, theirs: shrinking },
  { type: 'recordWritten', record: claimed },
  { type: 'recordSaved' },
  { type: 'epochOpened', store: store('secondary') },
];

const offers = (orders: readonly PairEffect[]): number[] =>
  orders.flatMap((order) => (order.type === 'beginSession' ? [order.session.number] : []));

test('an ACTIVE_SYNC server offers its session again to a peer that comes to WAITING after the offer (Fence, §3)', () => {
  const first = after(claims);
  expect(stateOf(first.snapshot)).toBe('ACTIVE_SYNC');
  expect(offers(first.effects)).toEqual([1]);

  const second = after([...claims, report({ present: 'WAITING' })]);
  expect(stateOf(second.snapshot)).toBe('ACTIVE_SYNC');
  expect(offers(second.effects)).toEqual([2]);
});

test('a peer that has taken the offer is not offered another: when it comes to WAITING it has left its role (§3)', () => {
  const left = after([...claims, report({ present: 'PASSIVE_SYNC' }), report({ present: 'WAITING' })]);
  expect(offers(left.effects)).toEqual([2]);
  expect(left.effects.map(({ type }) => type)).toContain('endSession');
});

/** The primary offers a session while the secondary is writing its own claim, so the offer waits. */
const offered: readonly PairFact[] = [
  ...claims.slice(0, 5),
  { type: 'channelUp', mine: secondary, theirs: shrinking },
  { type: 'sessionOffered', session: serving, record: record() },
];
const moved: PairFact = { type: 'recordMovedOn', reading: reading(record()) };

test('an offer that came during a claim is accepted when the claim has failed (Fence)', () => {
  expect(stateOf(after([...offered, moved]).snapshot)).toBe('PASSIVE_SYNC');
});

test('an offer is forgotten when its maker reports that it serves nothing (Fence; REASONS.md E13)', () => {
  const { snapshot, effects } = after([...offered, report({ present: 'WAITING' }), moved]);
  expect(stateOf(snapshot)).toBe('WAITING');
  expect(effects.map(({ type }) => type)).not.toContain('join');
});

test.each([
  ['only itself', claimed.inSync],
  ['both servers', record().inSync],
])(
  'a claim that names %s ends if the peer was active in a higher epoch before it was open (Fence)',
  (_, inSync) => {
    const ahead = {
      ...shrinking.report,
      serving: { epoch: epoch(6), claimId: claimId('claim-6'), number: 1 },
    };
    const { snapshot } = after([
      ...claims.slice(0, -4),
      { type: 'recordWritten', record: { ...claimed, inSync } },
      { type: 'recordSaved' },
      { type: 'channelUp', mine: secondary, theirs: { ...shrinking, report: ahead } },
      { type: 'epochOpened', store: store('secondary') },
    ]);
    expect(stateOf(snapshot)).toBe('WAITING');
  },
);
