/** How `status` describes the states of the two servers for operators. Source: PROTOCOL.md §3. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { AdminError, type AdminClient } from '../../../src/admin/index.ts';
import { bytesText, timeOfDay } from '../../../src/base/index.ts';
import { costOfStop, verdict } from '../../../src/core/verdict/index.ts';
import { exitReasonOf, pairStatus, quickPairStatus } from '../../../src/cli/status/status.ts';
import { statusScreen } from '../../../src/cli/status/status-screen.ts';
import { epoch, seq } from '../../../src/core/pair/index.ts';
import { active, alone, healthResult, passive, since } from '../../support/samples/server-status.ts';
import type { ServerStatus } from '../../../src/reports/index.ts';

test('ACTIVE and PASSIVE are protected, each by its own word', () => {
  const wanted = { kind: 'protected', word: 'protected', text: 'protected', risks: [] };
  expect(verdict(active, passive)).toEqual(wanted);
  expect(verdict(passive, active)).toEqual(wanted);
});

test('an ACTIVE server without the lock warns that a second fault would stop service', () => {
  const text = verdict({ ...active, lock: { ...active.lock, isHeld: false } }, passive).text;
  expect(text).toBe('protected, but without the lock: a second failure would stop the service');
});

test('STANDALONE says since when, and what became of the other', () => {
  expect(verdict(alone, null)).toMatchObject({
    kind: 'alone',
    text: 'running alone since 03:12: secondary is DEAD',
  });
  expect(timeOfDay(since)).toBe('03:12');
});

test('a synchronisation under way says how far it is, on both sides', () => {
  const sync = { percent: 43.9, megabytesPerSecond: 12, entriesToGo: 3000 };
  expect(verdict({ ...active, state: 'ACTIVE_SYNC', sync }, null).text).toBe(
    'running alone until secondary has caught up (43 %, 11.4 MiB/s, 3000 entries left)',
  );
  expect(verdict({ ...passive, state: 'PASSIVE_SYNC', sync }, alone)).toMatchObject({
    kind: 'standby',
    text: 'not ready to take over: still catching up (43 %, 11.4 MiB/s, 3000 entries left)',
  });
});

test.each([
  [
    'a store below its floor',
    { floor: { epoch: epoch(8), seq: seq(1) } },
    'this store is missing messages that the pair has',
  ],
  ['a store that was struck off', { isNamed: false }, 'the pair has continued without this store'],
  [
    'a share that hangs',
    { share: { isReachable: false, recordVersion: null } },
    'the share is not responding',
  ],
  [
    'a silent gateway',
    { gateway: { hasEverAnswered: true, lastAnswered: false } },
    'the gateway is not responding',
  ],
])('%s would not take over (rule Claim)', (_, fault, words) => {
  const waiting: ServerStatus = { ...passive, state: 'WAITING', ...fault };
  expect(verdict(waiting, alone)).toMatchObject({
    kind: 'standby',
    text: `not ready to take over: ${words}`,
  });
  expect(verdict(waiting, null).text).toContain('not ready to take over');
  expect(verdict({ ...waiting, peer: { state: 'DEAD', since } }, null)).toMatchObject({
    kind: 'down',
    text: `not active: ${words}`,
  });
});

const noPort = { why: 'another program has port 1884', remedy: 'end it' };
const lacking: ServerStatus = { ...passive, looks: [healthResult('gateway'), healthResult('ports', noPort)] };

test('a passive that lacks what a takeover needs puts the pair at risk: both say why and what to do (§4)', () => {
  const text =
    'at risk: the service would stop if primary failed, because of secondary: another program has port 1884; end it';
  const risks = [{ server: 'secondary', need: 'ports', ...noPort }];
  expect(verdict(active, lacking)).toEqual({ kind: 'alone', word: 'atRisk', text, risks });
  expect(verdict(lacking, active)).toEqual({ kind: 'standby', word: 'atRisk', text, risks });
  // Each server also knows this from the other's heartbeats, in case `status` can't reach one of them.
  const told: ServerStatus = { ...active, looks: [], peerLacks: [{ need: 'ports', ...noPort }] };
  expect(verdict(told, null)).toEqual(verdict(active, lacking));
  for (const pair of [
    { primary: active, secondary: lacking },
    { primary: told, secondary: null },
    { primary: null, secondary: lacking },
  ])
    expect(exitReasonOf(pair)).toBe('alone');
});

test('an active that lacks what it would need alone puts the pair at risk, and may be stopped all the same (§4)', () => {
  const cutOff = { why: 'the gateway does not answer', remedy: 'repair it' };
  const risky: ServerStatus = { ...active, looks: [healthResult('gateway', cutOff)] };
  expect(verdict(risky, passive).text).toContain('if secondary failed, because of primary: the gateway');
  expect(costOfStop(risky, passive)).toBeNull();
  expect(costOfStop(active, lacking)).toContain(
    'no server is active once primary has stopped, because secondary could not take over',
  );
});

test('a passive without its active that lacks something says what, and not that it is about to take over', () => {
  const left = { ...lacking, peer: { state: 'DEAD', since } } as const;
  expect(verdict(left, null)).toMatchObject({
    kind: 'down',
    text: 'unable to take over: another program has port 1884; end it',
  });
});

test('before a stop it is said whether anybody serves after it: only a passive that the record names takes over (rule Claim)', () => {
  expect(costOfStop(active, passive)).toBeNull();
  expect(costOfStop(passive, active)).toBeNull();
  expect(costOfStop(alone, null)).toBe(
    'no server is active once primary has stopped, because secondary is not responding: it is stopped, or unreachable from here',
  );
  const joiner: ServerStatus = { ...passive, state: 'PASSIVE_SYNC', isNamed: false };
  expect(costOfStop({ ...active, state: 'ACTIVE_SYNC' }, joiner)).toBe(
    'no server is active once primary has stopped, because secondary is not ready to take over: still catching up',
  );
  expect(costOfStop(active, { ...passive, isNamed: false })).toContain(
    'no server is active once primary has stopped',
  );
});

test('a stop is unsafe if only the standby lacks something for clients, and a standby that is about to take over is needed', () => {
  const without = (status: ServerStatus, need: 'cable' | 'certificates'): ServerStatus => ({
    ...status,
    looks: [healthResult(need, { why: `no ${need}`, remedy: 'fix it' })],
  });
  const expired = without(passive, 'certificates');
  expect(costOfStop(active, expired)).toMatch(/^clients are not served .*: no certificates; fix it$/);
  expect(costOfStop(without(active, 'certificates'), expired)).toBeNull();
  expect(costOfStop(without(active, 'cable'), expired)).toMatch(/no certificates/);
  const unheard = { peer: { ...passive.peer, missedHeartbeats: 2 } };
  expect(costOfStop({ ...passive, ...unheard }, null)).toMatch(/secondary is about to take over$/);
  expect(costOfStop({ ...passive, ...unheard }, active)).toBeNull();
  expect(costOfStop({ ...lacking, ...unheard }, null)).toBeNull();
});

test('the exit code is that of the pair; a server that does not answer is judged by what the other sees of it', () => {
  // The standby learns this a moment later. A switchover in between fails.
  expect(exitReasonOf({ primary: active, secondary: { ...passive, state: 'PASSIVE_SYNC' } })).toBe('alone');
  expect(exitReasonOf({ primary: active, secondary: passive })).toBe('done');
  expect(exitReasonOf({ primary: alone, secondary: null })).toBe('alone');
  expect(exitReasonOf({ primary: null, secondary: { ...passive, peer: { state: 'DEAD', since } } })).toBe(
    'down',
  );
  expect(exitReasonOf({ primary: null, secondary: passive })).toBe('done');
  expect(exitReasonOf({ primary: null, secondary: null })).toBe('silent');
});

test('the screen shows both servers side by side, and no line is wider than 108 characters', () => {
  const lines = statusScreen({ primary: active, secondary: { ...passive, why: 'word '.repeat(40) } }).split(
    '\n',
  );
  expect(lines[0]).toMatch(/^ +primary +secondary$/);
  expect(lines.find((line) => line.startsWith('state'))).toMatch(/^state +ACTIVE +PASSIVE$/);
  const seen = statusScreen({ primary: active, secondary: lacking });
  expect(seen).toMatch(/^ports +- +missing, checked \d+ days ago$/m);
  expect(seen).toMatch(/^gateway +responding +responding, checked \d+ days ago$/m);
  expect(lines.find((line) => line.startsWith('lag'))).toMatch(/0 entries, 0 B/);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(108);
  expect([bytesText(5), bytesText(2048), bytesText(3 * 1024 ** 2)]).toEqual(['5 B', '2.0 KiB', '3.0 MiB']);
});

const asked = (status: () => Promise<unknown>): AdminClient => ({ status }) as unknown as AdminClient;
const answering = (ms: number): AdminClient => asked(() => sleep(ms, alone));
/** Accepts requests but never answers. The connections close at the end of the test. */
const frozen = asked(() => new Promise(() => undefined));
const stranger = asked(() => Promise.reject(new AdminError('LS_ADMIN_TOKEN', 'another secret')));

test('a busy server that answers late is no silent pair, and one that answers waits for no frozen one', async () => {
  const pairs = await Promise.all([
    quickPairStatus('primary', answering(1_500), frozen),
    quickPairStatus('primary', answering(0), frozen),
    quickPairStatus('primary', answering(1_500), stranger),
  ]);
  expect(pairs).toEqual([
    { primary: alone, secondary: null },
    { primary: alone, secondary: null },
    { primary: alone, secondary: null, stranger: 'secondary' },
  ]);
});

test('after the wait for a silent server, the other one is asked again and shows the missed heartbeats', async () => {
  const later = { ...passive, peer: { ...passive.peer, missedHeartbeats: 4 } };
  const answers = [passive, later];
  const standby = { status: async () => answers.shift() ?? null } as unknown as AdminClient;
  const off = { status: async () => null } as unknown as AdminClient;
  const pair = await pairStatus('primary', off, standby);
  expect(statusScreen(pair)).toContain('4 heartbeats missed; last seen as ACTIVE');
  expect(exitReasonOf(pair)).toBe('done');
});

test('the row "since" of the active server shows when it became active', () => {
  const joined = { ...active, since: since + 600_000, activeSince: since };
  expect(statusScreen({ primary: joined, secondary: null })).toMatch(/^since +03:12 /m);
});
