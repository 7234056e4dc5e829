/** What a chart of the pair's history shows. Source: src/core/events/timeline.ts. */
import { expect, test } from 'vitest';
import { timelineOf, type PairEvent } from '../../../src/core/events/index.ts';

const HOUR = 3_600_000;
const state = (at: number, server: PairEvent['server'], present: string): PairEvent => ({
  at,
  server,
  type: 'state',
  fields: { present, previous: '', why: '' },
});
const verdict = (at: number, server: PairEvent['server'], word: string): PairEvent => ({
  at,
  server,
  type: 'verdict',
  fields: { word, former: '', means: '', why: '', todo: '' },
});
const started = (at: number, server: PairEvent['server']): PairEvent => ({
  at,
  server,
  type: 'server',
  fields: { what: 'started', version: '1', why: '' },
});
const began = [state(0, 'primary', 'ACTIVE'), verdict(5, 'primary', 'PROTECTED')];

test('a failover has a part without an active server, and then the verdict of the other one', () => {
  const events: PairEvent[] = [
    ...began,
    { at: HOUR, server: 'secondary', type: 'peer', fields: { present: 'DEAD', previous: 'ACTIVE' } },
    state(HOUR + 3_100, 'secondary', 'STANDALONE'),
    verdict(HOUR + 3_100, 'secondary', 'ALONE'),
    started(2 * HOUR, 'primary'),
    verdict(3 * HOUR, 'secondary', 'PROTECTED'),
  ];
  expect(timelineOf({ events }, { from: 0, to: 4 * HOUR })).toEqual([
    { from: 0, to: HOUR, word: 'PROTECTED', active: 'primary' },
    { from: HOUR, to: HOUR + 3_100, word: 'DOWN', active: null },
    { from: HOUR + 3_100, to: 3 * HOUR, word: 'ALONE', active: 'secondary' },
    { from: 3 * HOUR, to: 4 * HOUR, word: 'PROTECTED', active: 'secondary' },
  ]);
  expect(timelineOf({ events }, { from: 3.5 * HOUR, to: 4 * HOUR })).toHaveLength(1);
});

test('a time that nobody can know is shown as such', () => {
  const events = [...began, started(2 * HOUR, 'primary'), state(2 * HOUR + 10, 'primary', 'ACTIVE')];
  expect(timelineOf({ events }, { from: 0, to: 3 * HOUR }).map(({ word }) => word)).toEqual([
    'PROTECTED',
    'NO ANSWER',
    'DOWN',
    'PROTECTED',
  ]);
});

test("while a server is active, the other one's search for it is no outage", () => {
  const wordsOf = (...events: PairEvent[]): string[] =>
    timelineOf({ events }, { from: 0, to: HOUR }).map(({ word }) => word);
  // The events of a failed primary are missing.
  expect(wordsOf(verdict(-2_000, 'secondary', 'DOWN'), state(0, 'primary', 'ACTIVE'))).toEqual(['NO ANSWER']);
  expect(wordsOf(...began, verdict(60_000, 'secondary', 'DOWN'))).toEqual(['PROTECTED']);
});
