/** What a server reports about a forward, and the same in words. */
import { dateText, minuteText } from '../../base/index.ts';
import type { ForwardReport } from '../../reports/index.ts';
import { isQueueReportFull, queueNotes } from './queue-report.ts';

const HOUR_MS = 3_600_000;

/** What the active server knows of a forward. */
export type Forward = Omit<ForwardReport, 'unreachable'>;

export const isForwardDown = ({ state }: Forward): boolean => state === 'waits' || state === 'stopped';

/** For example `not connected since 02:10: a.example.com is not responding; 812,400 queued, space for 31 h`. */
export function forwardText(forward: Forward, now: number): string {
  const { waiting, oldestAt, roomMs, aside, name, todo, queue, fetched } = forward;
  const where = queue === undefined ? '' : ` in ${queue}`;
  const oldest = oldestAt === null ? '' : `, the oldest since ${sinceText(oldestAt, now)}`;
  const space = roomMs === null || forward.state === 'runs' ? '' : `, space for ${spanText(roomMs)}`;
  return [
    forwardStateText(forward, now),
    waiting === 0 ? `nothing queued${where}` : `${numberText(waiting)} queued${where}${oldest}${space}`,
    ...(fetched === undefined ? [] : [`${numberText(fetched)} fetched`]),
    ...(aside === 0 ? [] : [`${numberText(aside)} set aside (lockstep forward aside ${name})`]),
    ...forwardNotes(forward),
    ...(todo === '' ? [] : [`do now: ${todo.replace(/\.$/, '')}`]),
  ].join('; ');
}

/** Describes a full queue and lost messages. */
export function forwardNotes(forward: Forward): string[] {
  const { missing } = forward;
  return [
    ...(isQueueReportFull(forward) ? ['its queue is full'] : []),
    ...queueNotes(forward),
    ...(missing === undefined ? [] : [missing]),
  ];
}

export function forwardStateText(forward: Forward, now: number): string {
  const { state, since, rate, why, isConnected } = forward;
  const time = since > 0 ? ` since ${sinceText(since, now)}` : '';
  switch (state) {
    case 'runs':
      return rate < 0.05 ? 'running' : `running, ${numberText(rate)}/s`;
    case 'waits':
      return `${isConnected ? 'connected, but stuck' : 'not connected'}${time}: ${why}`;
    case 'stopped':
      return `stopped${time}: ${why}`;
    case 'paused':
      return time === '' ? why : `${why} (${time.trim()})`;
    case 'leftOver':
      return why;
    case 'stands by':
      return why === '' ? 'standby' : why;
  }
}

/** Adds the day if the time is more than 12 hours ago. */
const sinceText = (at: number, now: number): string =>
  now - at < 12 * HOUR_MS ? dateText(at).slice(11, 16) : minuteText(at);

const spanText = (ms: number): string =>
  ms < 2 * HOUR_MS ? `${Math.floor(ms / 60_000)} min` : `${Math.floor(ms / HOUR_MS)} h`;

const numberText = (value: number): string =>
  value.toLocaleString('en-US', { maximumFractionDigits: value < 10 ? 1 : 0 });
