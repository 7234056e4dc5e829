/**
 * The verdict on an active server that does not answer its clients or publishers. Source: PROTOCOL.md §2
 * Shrink, Yield.
 */
import { expect, test } from 'vitest';
import { openProblems, pairVerdict, verdict } from '../../../src/core/verdict/index.ts';
import { exitReasonOf } from '../../../src/cli/status/status.ts';
import { active, alone, healthResult, passive } from '../../support/samples/server-status.ts';
import type { ServerStatus } from '../../../src/reports/index.ts';

const NO_CABLE = { why: 'eth1 has no link', remedy: 'check the cable' };
const FULL = { why: 'the disk of /store has 3 MB left', remedy: 'make room on that disk' };

test('an active that has lost its cable to the clients is down for them, whichever server is asked (Yield)', () => {
  const unplugged: ServerStatus = { ...active, looks: [healthResult('cable', NO_CABLE)] };
  const other: ServerStatus = {
    ...passive,
    looks: [healthResult('cable')],
    peerLacks: [{ need: 'cable', ...NO_CABLE }],
  };
  for (const pair of [
    { primary: unplugged, secondary: other },
    { primary: unplugged, secondary: null },
    { primary: null, secondary: other },
  ]) {
    expect(pairVerdict(pair)).toMatchObject({ word: 'DOWN', why: expect.stringContaining('eth1') as string });
    expect(exitReasonOf(pair)).toBe('down');
  }
  expect(verdict(unplugged, other)).toMatchObject({
    kind: 'down',
    text: expect.stringContaining('serving no clients') as string,
  });
  expect(verdict(other, unplugged).text).toContain('eth1');
});

test('an active that has lost one of several networks is at risk, and not down (Yield)', () => {
  const pair = {
    primary: { ...active, looks: [healthResult('cable'), healthResult('networks', NO_CABLE)] },
    secondary: passive,
  };
  expect(pairVerdict(pair)).toMatchObject({
    word: 'AT RISK',
    why: expect.stringContaining('eth1') as string,
  });
  expect(exitReasonOf(pair)).not.toBe('down');
  expect(openProblems({ ...pair, verdict: pairVerdict(pair) }, 0).problems).toMatchObject([
    { severity: 'warning' },
  ]);
});

test('a passive without its cable puts the pair at risk, and clients are served (Yield)', () => {
  const pair = { primary: active, secondary: { ...passive, looks: [healthResult('cable', NO_CABLE)] } };
  expect(pairVerdict(pair)).toMatchObject({ word: 'AT RISK' });
  expect(exitReasonOf(pair)).toBe('alone');
});

test('an active that holds everything back is not called protected, and the share is named where it is the reason (Shrink)', () => {
  const held: ServerStatus = {
    ...active,
    isHoldingBack: true,
    peer: { ...active.peer, state: 'DEAD' },
    looks: [healthResult('share', { why: 'the share hangs', remedy: 'repair it' })],
  };
  expect(verdict(held, null)).toMatchObject({ kind: 'down' });
  expect(verdict(held, null).text).toContain('the share hangs');
  expect(pairVerdict({ primary: held, secondary: null }).word).toBe('DOWN');
  expect(exitReasonOf({ primary: held, secondary: null })).toBe('down');
});

test.each<[string, ServerStatus, ServerStatus | null]>([
  ['the active', { ...active, looks: [healthResult('room', FULL)] }, passive],
  [
    'the passive',
    { ...active, peerLacks: [{ need: 'room', ...FULL }] },
    { ...passive, looks: [healthResult('room', FULL)] },
  ],
  ['a server that serves alone', { ...alone, looks: [healthResult('room', FULL)] }, null],
])(
  'where the disk of %s is full, both screens say that publishers wait (Shrink)',
  (_, primary, secondary) => {
    const { word, means, why, todo } = pairVerdict({ primary, secondary });
    expect(word).not.toBe('PROTECTED');
    expect(`${means} ${why} ${todo}`).toMatch(/^Publishers are waiting.*3 MB left.*Make room on that disk/);
    expect(verdict(primary, secondary).text).toMatch(/[Pp]ublishers are waiting.*3 MB left/);
  },
);

test('a machine that was replaced says so, and does not judge the pair by itself (Replace)', () => {
  const old: ServerStatus = {
    ...passive,
    state: 'WAITING',
    isReplaced: true,
    lock: { ...passive.lock, isPeers: true },
  };
  const advice = {
    why: expect.stringContaining('has been replaced'),
    todo: expect.stringContaining('keep its machine off'),
  };
  expect(pairVerdict({ primary: null, secondary: old })).toMatchObject({ word: 'NO ANSWER', ...advice });
  expect(pairVerdict({ primary: alone, secondary: old })).toMatchObject({ word: 'ALONE', ...advice });
});

test('an active server that has not opened its ports for long is down', () => {
  const wordAfter = (openingMs: number) =>
    pairVerdict({ primary: { ...active, openingMs }, secondary: passive }).word;
  expect([wordAfter(100), wordAfter(20_000)]).toEqual(['PROTECTED', 'DOWN']);
});

test('a problem shows a name as it is, and quotes it only in its command', () => {
  const queue = {
    name: "Bob's  orders",
    state: 'ready',
    messages: 0,
    fill: 0,
    oldestAt: null,
    readers: 0,
    deadLetters: 1,
  };
  const pair = { primary: { ...active, queues: [queue] }, secondary: passive };
  expect(openProblems({ ...pair, verdict: pairVerdict(pair) }, 1).problems).toMatchObject([
    { subject: "Queue Bob's  orders", command: expect.stringMatching(/^lockstep queue show ['"]/) },
  ]);
});

test('a full queue holds up messages only if it refuses them', () => {
  const queue = {
    name: 'q',
    state: 'ready',
    origin: 'profile',
    messages: 9,
    fill: 1,
    oldestAt: 0,
    deadLetters: 0,
  };
  const flowWith = (isCapped: boolean) => {
    const pair = { primary: { ...active, queues: [{ ...queue, readers: 1, isCapped }] }, secondary: passive };
    const { flow, problems } = openProblems({ ...pair, verdict: pairVerdict(pair) }, 1);
    return [flow.word, problems.length];
  };
  expect([flowWith(false), flowWith(true)]).toEqual([
    ['STUCK', 1],
    ['MOVING', 0],
  ]);
});
