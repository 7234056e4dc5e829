/** What `lockstep forward list` and `aside` show: one line that a shift leader understands. */
import { expect, test } from 'vitest';
import {
  deadLetterLine,
  forwardLines,
  type ForwardRow,
} from '../../../../src/features/forwards/cli/forward-lines.ts';
import { CONNECTED, dropped } from '../../../support/samples/forward-status.ts';

const at = (hour: number, minute: number): number => new Date(2026, 11, 18, hour, minute).getTime();
const HOUR = 3_600_000;

const row = (change: Partial<ForwardRow>): ForwardRow => ({ ...CONNECTED, ...change });
const lines = (...forwards: readonly ForwardRow[]): string[] =>
  forwardLines({ primary: { isServing: true, forwards }, secondary: null }, at(9, 0));

test('each forward has one line, with what is wrong and what to do', () => {
  const away = { state: 'waits', isConnected: false, why: 'a.example.com is not responding' } as const;
  expect(
    lines(
      row({ ...away, waiting: 812_400, oldestAt: at(2, 10), roomMs: 31.5 * HOUR }),
      row({ name: 'historian', rate: 119.6, aside: 3, roomMs: HOUR }),
      row({
        name: 'office',
        state: 'stopped',
        why: 'b refuses the password',
        todo: 'Check user.',
        roomMs: HOUR,
      }),
      row({ name: 'old', state: 'leftOver', why: 'it is in no profile any more', waiting: 7 }),
      row({
        name: 'rest',
        state: 'paused',
        since: at(-24, 5),
        why: 'paused by ann: new disk',
      }),
    ),
  ).toEqual([
    'cloud      not connected since 02:10: a.example.com is not responding; 812,400 queued, the oldest since 02:10, space for 31 h',
    'historian  running, 120/s; nothing queued; 3 set aside (lockstep forward aside historian)',
    'office     stopped since 02:10: b refuses the password; nothing queued; do now: Check user',
    'old        it is in no profile any more; 7 queued',
    'rest       paused by ann: new disk (since 2026-12-17 00:05); nothing queued',
  ]);
});

test('a line says whether there is a connection, and why some were dropped', () => {
  expect(
    lines(
      row({ name: 'a', state: 'waits', why: 'b answers 503' }),
      row({ name: 'd', dropped: 2, drops: dropped({ expired: 5 }, at(8, 0)) }),
    ),
  ).toEqual([
    'a  connected, but stuck since 02:10: b answers 503; nothing queued',
    'd  running; nothing queued; 5 messages dropped (expired), the last at 2026-12-18 08:00',
  ]);
});

test('the standby says what would stop after a takeover', () => {
  const secondary = {
    isServing: false,
    forwards: [
      row({ state: 'stands by', unreachable: 'a.example.com:8883 refuses connections' }),
      row({ name: 'x' }),
    ],
  };
  const primary = { isServing: true, forwards: [row({ rate: 4.26 })] };
  expect(forwardLines({ primary, secondary }, at(9, 0))).toEqual([
    'cloud  running, 4.3/s; nothing queued; the secondary could not take over this forward: a.example.com:8883 refuses connections',
    'x      missing in the profile of the active server',
  ]);
  expect(forwardLines({ primary: null, secondary }, at(9, 0))[1]).toBe('x      no server is active');
  expect(forwardLines({ primary: null, secondary: null }, 0)).toEqual([
    'the profile has no forward that is enabled; docs/features/forwards.md shows how to add one',
  ]);
});

test('what was set aside has a reason, and moves no cursor', () => {
  const message = { at: at(2, 10), topic: 'plant/3/value', why: 'invalid \u001b[2Jinput', bytes: 9 };
  expect(deadLetterLine({ ...message, payload: '{"v":"warm"}' })).toBe(
    `2026-12-18 02:10:00  plant/3/value  invalid  [2Jinput  '{"v":"warm"}'`,
  );
  expect(deadLetterLine({ ...message, payload: '\ufffd\ufffd\u0000' })).toMatch(/9 bytes of binary data$/);
});
