/** One advice for `lockstep`, the web console and `--nagios`. Source: docs/operate/status.md. */
import { expect, test } from 'vitest';
import { dropAdvice } from '../../../src/core/verdict/queue-report.ts';
import { nagiosLine, nagiosProblems } from '../../../src/cli/status/nagios-line.ts';
import { exitReasonOf } from '../../../src/cli/status/status.ts';
import { adviceFor, pairVerdict } from '../../../src/core/verdict/index.ts';
import { CONNECTED, dropped, ORDERS } from '../../support/samples/forward-status.ts';
import { active, alone, passive } from '../../support/samples/server-status.ts';
import type { ServerStatus, ForwardReport, QueueReport } from '../../../src/reports/index.ts';

const MINUTE = 60_000;
const now = CONNECTED.since + 5 * MINUTE;
const forward = (change: Partial<ForwardReport>) => ({ forwards: [{ ...CONNECTED, ...change }] });
const queue = (change: Partial<QueueReport>) => ({ queues: [{ ...ORDERS, ...change }] });
const adviceOf = (primary: ServerStatus, secondary: ServerStatus | null) =>
  adviceFor({ primary, secondary, now, verdict: pairVerdict({ primary, secondary }) });

test.each<readonly [string, Partial<ServerStatus>, number, RegExp | null]>([
  ['a running forward and an empty queue', { ...forward({}), ...queue({}) }, 0, null],
  ['a paused forward', forward({ state: 'paused', waiting: 9 }), 0, null],
  ['a short interruption', forward({ state: 'waits', since: now - MINUTE }), 0, /stuck since 02:14/],
  ['five minutes without progress', forward({ state: 'waits' }), 1, /connected, but stuck since 02:10/],
  ['a monitor whose clock is ahead', { ...forward({ state: 'waits' }), pairTime: now - MINUTE }, 0, /stuck/],
  ['a stopped forward', forward({ state: 'stopped', why: 'wrong password' }), 1, /wrong password/],
  ['a refused subscription', forward({ missing: 'b refuses it', todo: 'Check' }), 1, /running.*b refuses it/],
  ['a full forward', forward({ fill: 1 }), 1, /its queue is full/],
  ['a leftover forward', forward({ state: 'leftOver', why: 'in no profile' }), 0, /in no profile/],
  ['messages set aside', forward({ aside: 2 }), 0, /2 set aside/],
  [
    'recent drops',
    forward({ drops: dropped({ age: 3 }, now - 59 * MINUTE) }),
    0,
    /3 messages dropped \(older/,
  ],
  ['old drops', forward({ drops: dropped({ age: 3 }, now - 60 * MINUTE) }), 0, null],
  ['a full queue', queue({ fill: 0.95 }), 1, /^Queue orders: .*full/],
  ['a queue that is about to be declared', queue({ state: 'waits' }), 0, null],
  ['dead letters', queue({ deadLetters: 1 }), 0, /1 dead letter/],
  [
    'dropped dead letters',
    queue({ deadLetterDrops: dropped({ full: 1_200, disk: 1 }, now) }),
    0,
    /1,201 dead letters dropped \(the queue was full: 1,200, a disk was nearly full: 1\)/,
  ],
])('%s', (_, more, code, problem) => {
  // The standby has the same queues, and must not repeat their problems.
  const pair = { primary: { ...active, ...more }, secondary: { ...passive, queues: more.queues ?? [] } };
  const { problems, todo } = adviceOf(pair.primary, pair.secondary);
  expect(problems).toEqual(problem === null ? [] : [expect.stringMatching(problem)]);
  expect(todo).toMatch(problem === null ? /^nothing\.$/ : /lockstep (forward|queue) list/);
  const nagios = nagiosLine(pair, now);
  expect(nagios.code).toBe(code);
  expect(nagios.line).toContain(`${code === 0 ? 'OK' : 'WARNING'} - PROTECTED`);
  expect(nagios.line).toContain(problems.join(''));
  expect(exitReasonOf(pair)).toBe('done');
});

test('the check of all problems is not OK if only the standby has answered', () => {
  expect(nagiosProblems({ primary: active, secondary: passive }, now).code).toBe(0);
  expect(nagiosProblems({ primary: null, secondary: passive }, now).code).toBe(3);
});

test('a missing server is urgent if clients have not come back', () => {
  const lastTakeover = { at: now - MINUTE, unservedMs: 50, clientsBefore: 3 };
  expect(adviceOf({ ...alone, clients: 2, lastTakeover }, null).todo).toMatch(
    /^1 client fewer is connected .* Unless you expect that, .* address of the primary\. Start the secondary/,
  );
  const addresses = [{ address: '10.0.0.9', is: 'here', why: '' }];
  expect(adviceOf({ ...alone, clients: 1, lastTakeover, addresses }, null).todo).toMatch(
    /^2 fewer clients .* the floating address/,
  );
  expect(adviceOf({ ...alone, clients: 3, lastTakeover }, null).todo).toMatch(/^This is not urgent/);
});

test('a missing server is urgent if a queue is full', () => {
  expect(adviceOf(alone, null).todo).toMatch(/^This is not urgent/);
  expect(adviceOf({ ...alone, ...queue({ fill: 1 }) }, null).todo).toMatch(
    /^Start the secondary.* Also check lockstep queue list\.$/,
  );
});

test('many problems are cut short, queues with the same one share a line, and the cause of a warning comes first', () => {
  const queues = Array.from({ length: 30 }, (_, n) => ({
    ...ORDERS,
    name: `q${n}`,
    deadLetters: 1,
    fill: n / 30,
  }));
  const forwards = Array.from({ length: 12 }, (_, n) => ({ ...CONNECTED, name: `f${n}`, aside: 1 }));
  expect(adviceOf({ ...active, queues }, passive).problems).toEqual([
    expect.stringMatching(/^Queue q29: .*full/),
    expect.stringMatching(/^Queue q28: .* 28 more queues have the same problem\.$/),
  ]);
  const { problems } = adviceOf({ ...active, queues, forwards }, passive);
  expect([problems.length, problems.at(-1)]).toEqual([11, 'And 32 more.']);
});

test('a floating address that a server cannot take is a warning, also on the standby', () => {
  const address = { name: 'site', address: '10.0.0.10/24', interface: 'eth0' };
  const addresses = [{ ...address, is: 'failed', why: 'no permission' }];
  expect(adviceOf(active, { ...passive, addresses })).toEqual({
    problems: ['Address 10.0.0.10/24 on the secondary: no permission.'],
    todo: 'fix that, then check lockstep doctor.',
    isWarning: true,
  });
});

test.each<readonly [Partial<NonNullable<ServerStatus['profile']>>, RegExp, string]>([
  [
    { edited: ['queues.a', 'b', 'c', 'd'] },
    /primary was edited and not applied: queues.a, b, c and more/,
    'run lockstep apply on the primary.',
  ],
  [{ error: 'peer.yaml:3:1: x' }, /would not start with its profile: peer.yaml:3:1/, 'correct the profile'],
  [{ different: ['queues'] }, /different settings: queues/, 'run lockstep apply on either server.'],
  [
    { needRestart: ['timing.ackTimeout'], different: ['timing.ackTimeout'] },
    /primary must be restarted/,
    'apply --restart',
  ],
])('a profile with %j is a problem, but no warning', (report, problem, todo) => {
  const primary = { ...active, profile: { edited: [], needRestart: [], different: [], ...report } };
  expect(adviceOf(primary, passive)).toEqual({
    problems: [expect.stringMatching(problem)],
    todo: expect.stringContaining(todo),
    isWarning: false,
  });
  expect(exitReasonOf({ primary, secondary: passive })).toBe('done');
});

test('a blocked client is a problem, and so is a listener that the release of the standby lacks', () => {
  const listeners = [{ name: 'openwire', port: 61616, own: null, other: null, floating: [] }];
  const blockedClients = [{ clientId: 'shop', why: 'the queue orders is full' }];
  expect(
    adviceOf({ ...active, listeners, blockedClients }, { ...passive, version: 'older', listeners: [] })
      .problems,
  ).toEqual([
    expect.stringContaining('nothing more from "shop": the queue orders is full'),
    expect.stringContaining('secondary has no listener openwire'),
  ]);
});

test('the advice for drops follows their reason', () => {
  const adviceOn = (drops: Parameters<typeof dropped>[0]): string => dropAdvice([dropped(drops, now)]);
  expect(adviceOn({ expired: 1 })).toMatch(/^make sure .* longer expiry$/);
  expect(adviceOn({ full: 1, tooLarge: 1 })).toBe("see the server's log for the limit that applies");
});
