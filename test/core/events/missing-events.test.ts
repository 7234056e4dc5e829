/** A time for which a server's events are missing is never an outage, unless the other server's events prove one. */
import { expect, test } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { historyOf, NEW_EVENT_LOG, timelineOf, type PairEvent } from '../../../src/core/events/index.ts';

const HOUR = 3_600_000;
const PERIOD = { from: 0, to: 10 * HOUR };

/** Steps are states, `sees STATE`, `took CAUSE`, `started`, `first` (start on a machine) or `stopping`. */
function logOf(server: ServerName, ...steps: (readonly [number, string])[]): PairEvent[] {
  const last = { state: 'STOPPED', peer: 'DEAD' };
  return steps.map(([at, step]): PairEvent => {
    const [word = '', value = ''] = step.split(' ');
    if (word === 'took') return { at, server, type: 'takeover', fields: { kind: '', cause: value, why: '' } };
    if (word === 'started' || word === 'first') Object.assign(last, { state: 'STOPPED', peer: 'DEAD' });
    if (/^(started|first|stopping)$/.test(word)) {
      const [what, why] = word === 'first' ? ['started', NEW_EVENT_LOG] : [word, ''];
      return { at, server, type: 'server', fields: { what, why, version: '' } };
    }
    const [type, present] = word === 'sees' ? (['peer', value] as const) : (['state', word] as const);
    const previous = last[type];
    last[type] = present;
    return { at, server, type, fields: { present, previous, why: '' } };
  });
}

function summary(logs: readonly PairEvent[][], unreachable: ServerName[] = []) {
  const recorded = { events: logs.flat().sort((a, b) => a.at - b.at), unreachable };
  const { interruptions = [], unknown = [], servedMs = 0 } = historyOf(recorded, PERIOD) ?? {};
  const down = interruptions.map(({ from, to }) => [from, to]);
  const parts = timelineOf(recorded, PERIOD).filter(({ word, active }) => word === 'DOWN' && active === null);
  expect(parts.map(({ from, to }) => [from, to])).toEqual(down);
  return { down, unknown: unknown.map(({ from, to }) => [from, to]), servedMs };
}

/** The secondary hands over after an hour, and takes over when the primary dies at 5 h. */
const survivor = logOf(
  'secondary',
  [0, 'first'],
  [0, 'sees PASSIVE'],
  [0, 'ACTIVE'],
  [HOUR, 'PASSIVE'],
  [HOUR + 50, 'sees ACTIVE'],
  [5 * HOUR, 'sees DEAD'],
  [5 * HOUR + 200, 'STANDALONE'],
  [6 * HOUR + 5, 'sees PASSIVE'],
);
const replacement = logOf('primary', [6 * HOUR, 'first'], [6 * HOUR + 1, 'PASSIVE']);
const lost = logOf('primary', [0, 'first'], [0, 'PASSIVE'], [HOUR + 50, 'ACTIVE']);

test.for([
  ['were copied', [lost, replacement], []],
  ['were not copied, as by an earlier release', [replacement], []],
  ['were copied up to some time', [lost.slice(0, 2), replacement], []],
  ['were copied, and it is not replaced yet', [lost], ['primary']],
  ['were not copied, and it is not replaced yet', [], ['primary']],
] as const)('a lost server has served until it died, if its events %s', ([, logs, unreachable]) => {
  expect(summary([survivor, ...logs], [...unreachable])).toEqual({
    down: [
      [HOUR, HOUR + 50],
      [5 * HOUR, 5 * HOUR + 200],
    ],
    unknown: [],
    servedMs: 10 * HOUR - 250,
  });
});

test('a server whose old events were dropped has served while the other one saw it active', () => {
  const whole = logOf(
    'primary',
    [0, 'started'],
    [0, 'PASSIVE'],
    [HOUR + 50, 'ACTIVE'],
    [5 * HOUR, 'WAITING'],
  );
  const kept = whole.filter(({ at, type }) => type === 'server' || at === 5 * HOUR);
  expect(summary([survivor, kept])).toEqual(summary([survivor, whole]));
});

test.for([
  ['force-active', { down: [], unknown: [[HOUR, 5 * HOUR]] }],
  ['stop', { down: [], unknown: [[HOUR, 5 * HOUR]] }],
  // The record still named the secondary, so the primary had not continued alone.
  ['failure', { down: [[HOUR, 5 * HOUR]], unknown: [] }],
] as const)('the time from the last contact with a lost server to a takeover by %s', ([cause, expected]) => {
  const secondary = logOf(
    'secondary',
    [0, 'first'],
    [0, 'PASSIVE'],
    [0, 'sees ACTIVE'],
    [HOUR, 'sees DEAD'],
    [HOUR, 'STOPPED'],
    [4 * HOUR, 'started'],
    [4 * HOUR, 'WAITING'],
    [5 * HOUR, 'STANDALONE'],
    [5 * HOUR, `took ${cause}`],
  );
  const copied = logOf('primary', [0, 'first'], [0, 'ACTIVE']);
  expect(summary([secondary, copied, replacement])).toMatchObject(expected);
  expect(summary([secondary, copied], ['primary'])).toMatchObject(expected);
  expect(summary([secondary, replacement])).toMatchObject(expected);
});

test('a restart of the only server is an outage, even if the events of the other one are missing', () => {
  const restart = logOf('secondary', [7 * HOUR, 'STOPPED'], [8 * HOUR, 'started'], [8 * HOUR, 'STANDALONE']);
  const [stopped, ...started] = restart;
  const last = { ...stopped, fields: { present: 'STOPPED', previous: 'STANDALONE', why: '' } } as PairEvent;
  expect(summary([survivor.slice(0, -1), [last], started], ['primary']).down).toContainEqual([
    7 * HOUR,
    8 * HOUR,
  ]);
});
