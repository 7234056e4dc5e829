/**
 * The summary of a pair that `lockstep` shows without a command, and the line for Nagios. Source:
 * src/cli/status/summary-screen.ts.
 */
import { expect, test } from 'vitest';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { withDefaultCommand } from '../../../src/cli/default-server.ts';
import { nagiosLine } from '../../../src/cli/status/nagios-line.ts';
import { summaryScreen, type SummaryScreenInput } from '../../../src/cli/status/summary-screen.ts';
import type { PairEvent } from '../../../src/core/events/index.ts';
import { epoch, seq } from '../../../src/core/pair/index.ts';
import type { PairStatus } from '../../../src/cli/status/status-screen.ts';
import { CONNECTED } from '../../support/samples/forward-status.ts';
import { active, alone, healthResult, passive, since } from '../../support/samples/server-status.ts';
import type { ServerStatus } from '../../../src/reports/index.ts';

const now = new Date(2026, 11, 18, 7, 58).getTime();
const silent = new Date(2026, 11, 18, 2, 37).getTime();
const screen = (pair: PairStatus, more: Partial<SummaryScreenInput> = {}): string =>
  summaryScreen({
    pair,
    pairName: 'plant-a',
    hosts: { primary: '10.0.0.1', secondary: '10.0.0.2', share: 'nas' },
    events: [],
    now,
    ...more,
  });

test('a pair that is well: one word, what it means, and nothing to do', () => {
  expect(screen({ primary: active, secondary: passive })).toBe(`PROTECTED   plant-a   Fri 18 Dec 07:58
Either server can fail now without the loss of any acknowledged message.

  primary    srv-a   active          since Mon 14 Dec 03:12
  secondary  srv-b   standby         in sync
  share      nas     available       lock held by primary
  412 clients    1,204 queued messages
Last 24 hours: no events.
Do now: nothing.`);
});

test('one client and one message are counted in the singular', () => {
  const primary = { ...active, clients: 1, queuedMessages: 1 };
  expect(screen({ primary, secondary: passive })).toContain('  1 client    1 queued message\n');
});

test('a witness that responds without the record is empty, not silent', () => {
  const looks = [{ ...healthResult('share', { why: 'no record', remedy: 'add it' }), value: 'empty' }];
  const text = screen({ primary: { ...active, looks }, secondary: { ...passive, looks } });
  expect(text).toMatch(/^ {2}share +nas +empty +lock held by primary$/m);
});

test('a pair that is well, with a service that has failed and a repository that has stopped: both are named', () => {
  const failed = {
    name: 'scan',
    since,
    token: null,
    holdsForMs: 0,
    state: 'failed',
    why: 'exit code 3',
  } as const;
  const stopped = {
    name: 'plans',
    state: 'stopped',
    text: 'has stopped: the disk is full',
    generation: 4,
  } as const;
  const lines = screen({
    primary: { ...active, services: [failed] },
    secondary: { ...passive, repositories: [stopped] },
  }).split('\n');
  expect(lines.slice(-5)).toEqual([
    'Last 24 hours: no events.',
    'Service scan failed on the primary: exit code 3.',
    'Repository plans on the secondary has stopped: the disk is full.',
    'lockstep problems shows the next step for each problem.',
    'Do now: fix that, then check lockstep service list and lockstep repository list.',
  ]);
});

test('forwards have a line, and another one if something is wrong', () => {
  const away = {
    ...CONNECTED,
    name: 'office',
    state: 'waits',
    isConnected: false,
    why: 'b is not responding',
    waiting: 7,
  } as const;
  const blocked = { ...CONNECTED, state: 'stands by', unreachable: 'a refuses connections' } as const;
  const lines = screen({
    primary: { ...active, forwards: [CONNECTED, away] },
    secondary: { ...passive, forwards: [blocked] },
  }).split('\n');
  expect(lines.slice(-6)).toEqual([
    '  1 of 2 forwards running',
    'Last 24 hours: no events.',
    'Forward office: not connected since 02:10: b is not responding; 7 queued.',
    'The secondary could not take over forward cloud: a refuses connections.',
    'lockstep problems shows the next step for each problem.',
    'Do now: fix that, then check lockstep forward list.',
  ]);
});

test('one that serves alone: since when, what happened, and whether it can wait', () => {
  const left: ServerStatus = { ...alone, since: silent, peer: { state: 'DEAD', since: silent } };
  const events = [
    {
      at: silent,
      server: 'primary',
      type: 'verdict',
      fields: {
        word: 'ALONE',
        former: 'PROTECTED',
        means: '',
        why: 'the secondary is not responding',
        todo: '',
      },
    },
  ] as const;
  expect(screen({ primary: left, secondary: null }, { events })).toBe(`ALONE   plant-a   Fri 18 Dec 07:58
Only the primary is active, and nothing is lost. If it fails, service stops.
Why: the secondary is not responding.

  primary    srv-a      active, alone   since 02:37
  secondary  10.0.0.2   not responding  since 02:37
  share      nas        available       lock held by primary
  412 clients    1,204 queued messages
Last 24 hours
  02:37  ALONE, previously PROTECTED: the secondary is not responding
Do now: This is not urgent. Start the secondary if it is stopped, or check its
network. It then catches up automatically. If its machine is lost, see
lockstep help operate/replace.`);
});

const hanging = healthResult('share', { why: 'the share does not answer', remedy: 'repair the file server' });
const waiting: ServerStatus = {
  ...passive,
  state: 'WAITING',
  isNamed: false,
  peer: { state: 'DEAD', since },
};
const PAIRS: readonly (readonly [name: string, word: string, code: number, pair: PairStatus])[] = [
  ['both serve their part', 'PROTECTED', 0, { primary: active, secondary: passive }],
  ['only the passive can be asked', 'PROTECTED', 0, { primary: null, secondary: passive }],
  ['the share hangs', 'AT RISK', 1, { primary: { ...active, looks: [hanging] }, secondary: passive }],
  [
    'the lock is lost',
    'AT RISK',
    1,
    { primary: { ...active, lock: { ...active.lock, isHeld: false } }, secondary: passive },
  ],
  ['one is dead', 'ALONE', 1, { primary: alone, secondary: null }],
  ['one is there and was struck off', 'ALONE', 1, { primary: alone, secondary: waiting }],
  [
    'one catches up',
    'CATCHING UP',
    1,
    { primary: { ...active, state: 'ACTIVE_SYNC' }, secondary: { ...passive, state: 'PASSIVE_SYNC' } },
  ],
  [
    'a joiner can be asked alone',
    'CATCHING UP',
    1,
    { primary: null, secondary: { ...passive, state: 'PASSIVE_SYNC' } },
  ],
  [
    'a takeover is under way',
    'DOWN',
    2,
    { primary: null, secondary: { ...passive, peer: { state: 'DEAD', since } } },
  ],
  [
    'the one that is left can not take over',
    'DOWN',
    2,
    { primary: null, secondary: { ...passive, looks: [hanging], peer: { state: 'DEAD', since } } },
  ],
  ['one waits for the other', 'DOWN', 2, { primary: null, secondary: waiting }],
  [
    'both wait',
    'DOWN',
    2,
    {
      primary: { ...active, state: 'WAITING', floor: { epoch: epoch(9), seq: seq(1) } },
      secondary: { ...waiting, gateway: { hasEverAnswered: true, lastAnswered: false } },
    },
  ],
  ['neither answers', 'NO ANSWER', 2, { primary: null, secondary: null }],
];

test.each(PAIRS)('%s: %s, with a reason and a next step, in 80 columns', (_, word, code, pair) => {
  const found = pairVerdict(pair);
  expect(found.word).toBe(word);
  for (const text of [found.means, found.why, found.todo]) expect(text).toMatch(/^\S.*\S$/);
  const lines = screen(pair).split('\n');
  expect(lines[0]).toMatch(new RegExp(`^${word} `));
  expect(lines.join('\n')).toMatch(/\nDo now: /);
  expect(lines.join('\n').includes('lockstep help emergency')).toBe(word === 'DOWN' || word === 'NO ANSWER');
  for (const line of lines) expect(line.length, line).toBeLessThanOrEqual(80);
  const nagios = nagiosLine(pair);
  expect(nagios.code).toBe(code);
  expect(nagios.line).toMatch(new RegExp(`^LOCKSTEP (OK|WARNING|CRITICAL) - ${word}: [^\n]+$`));
});

test('what somebody gave as a reason stays text on the screen', () => {
  const fields = { order: 'switchover', why: '\u001b[2J\r\nDo now: nothing', by: 'ann', outcome: 'done' };
  const text = screen(
    { primary: active, secondary: passive },
    { events: [{ at: now, server: 'primary', type: 'order', fields }] },
  );
  expect(text).not.toMatch(/\u001b|\r|\nDo now: nothing\n/);
});

test.each([
  ['', undefined, 'status primary --short'],
  ['', 'secondary', 'status --short'],
  ['--watch --on secondary', undefined, 'status --short --watch --on secondary'],
  ['--help', undefined, '--help'],
  ['status --json', undefined, 'status --json'],
])('"lockstep %s", where this machine is %s, is taken as "%s"', (line, own, full) => {
  expect(withDefaultCommand(line === '' ? [] : line.split(' '), own).join(' ')).toBe(full);
});

test('one server with another pair.secret does not hide the other, and is what there is to do', () => {
  const text = screen({ primary: alone, secondary: null, stranger: 'secondary' }).replace(/\s+/g, ' ');
  expect(text).toMatch(/^ALONE /);
  // It may become active.
  expect(screen({ primary: waiting, secondary: null, stranger: 'secondary' })).toMatch(/^NO ANSWER /);
  expect(text).toContain('10.0.0.2 running with another pair.secret');
  expect(text).toMatch(/Do now: The secondary has a different pair\.secret .*systemctl restart lockstep/);
});

test('after force-active the screen names what the pair went on without, until somebody has published it', () => {
  const order = (name: string): PairEvent =>
    ({
      at: now - 60_000,
      server: 'secondary',
      type: 'order',
      fields: { order: name, why: 'fire', by: 'ann', outcome: 'done: the secondary serves' },
    }) as PairEvent;
  const pair = { primary: active, secondary: passive };
  const forced = order('force-active');
  expect(screen(pair, { events: [forced] })).toMatch(
    /Do now: check what .*forced\s+to\s+be\s+active:\s+run\s+lockstep\s+salvage\s+list/s,
  );
  expect(screen(pair, { events: [forced, order('salvage')] })).toMatch(/Do now: nothing\.$/);
});

test('missed heartbeats are shown, but change neither the word nor the code for Nagios', () => {
  const pair = { primary: null, secondary: { ...passive, peer: { ...passive.peer, missedHeartbeats: 3 } } };
  const text = screen(pair);
  expect(text).toMatch(/^PROTECTED/);
  expect(text).toMatch(/primary .* not responding +3 heartbeats missed/);
  expect(text).toContain('The secondary has missed 3 heartbeats of the primary.');
  expect(text).toContain('Do now: check again in a few seconds.');
  expect(nagiosLine(pair).code).toBe(0);
});

test('a server that was stopped is called stopped, and the other one is still active since the same time', () => {
  const peer = { state: 'DEAD', since: now, isStopped: true } as const;
  const text = screen({ primary: { ...alone, since: now, activeSince: silent, peer }, secondary: null });
  expect(text).toContain('Why: the secondary was stopped.');
  expect(text).toMatch(/active, alone +active since 02:37\n.* stopped +since 07:58/);
  const joined = { ...active, since: now, activeSince: silent };
  expect(screen({ primary: joined, secondary: passive })).toMatch(/active +since 02:37/);
});
