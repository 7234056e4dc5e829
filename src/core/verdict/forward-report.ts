/** What a server reports about a forward, and the same in words. */
import { dateText, minuteText, type ProblemCause } from '../../base/index.ts';
import { hasRecentDrops, isQueueReportFull, queueNotes, type QueueFacts } from './queue-report.ts';

const HOUR_MS = 3_600_000;
/** A forward that has not sent for this long is stuck. */
const STUCK_MS = 5 * 60_000;

/** The fields are described at `GET /forwards` in docs/reference/api.md. */
export type ForwardReport = QueueFacts &
  Readonly<{
    name: string;
    state: 'runs' | 'waits' | 'stopped' | 'paused' | 'leftOver' | 'stands by';
    since: number;
    to: string | null;
    isConnected: boolean;
    isCollecting: boolean;
    why: string;
    todo: string;
    waiting: number;
    waitingBytes: number;
    oldestAt: number | null;
    rate: number;
    sent: number;
    dropped: number;
    aside: number;
    roomMs: number | null;
    unreachable: string | null;
    blocked?: string | undefined;
    missing?: string | undefined;
    queue?: string | undefined;
    fetched?: number | undefined;
  }>;

/** What the active server knows of a forward. */
type Forward = Omit<ForwardReport, 'unreachable'>;

export const isForwardDown = ({ state }: Forward): boolean => state === 'waits' || state === 'stopped';

/** The list of problems has the findings that are causes, and the event `forward` follows all. `now`: pair time (ms). */
const FINDINGS = {
  forwardFull: isQueueReportFull,
  forwardStuck: (forward, now) => isForwardDown(forward) && now - forward.since >= STUCK_MS,
  forwardStopped: ({ state }) => state === 'stopped',
  forwardWaits: ({ state }) => state === 'waits',
  // For example, it sends, but a subscription was refused.
  forwardPartial: ({ state, todo }) => state === 'runs' && todo !== '',
  forwardLeftOver: ({ state }) => state === 'leftOver',
  forwardAside: ({ aside }) => aside > 0,
  forwardMissing: ({ missing }) => missing !== undefined,
  forwardDropped: hasRecentDrops,
  notRunning: ({ state }) => state !== 'runs',
  // The standby lists this itself.
  standbyBlocked: ({ state, blocked }) => state === 'runs' && blocked !== undefined,
} satisfies Record<string, (forward: Forward, now: number) => boolean>;

export type ForwardFinding = keyof typeof FINDINGS;
export type ForwardCause = Extract<ForwardFinding, ProblemCause>;

export const forwardFindings = (forward: Forward, now: number): ForwardFinding[] =>
  (Object.keys(FINDINGS) as ForwardFinding[]).filter((one) => FINDINGS[one](forward, now)); // Its own keys.

/** For example `not connected since 02:10: a.example.com is not responding; 812,400 queued, space for 31 h`. */
export function forwardText(forward: ForwardReport, now: number): string {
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
export function forwardNotes(forward: ForwardReport): string[] {
  const { missing } = forward;
  return [
    ...(isQueueReportFull(forward) ? ['its queue is full'] : []),
    ...queueNotes(forward),
    ...(missing === undefined ? [] : [missing]),
  ];
}

export function forwardStateText(forward: ForwardReport, now: number): string {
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
      return 'standby';
  }
}

/** Adds the day if the time is more than 12 hours ago. */
const sinceText = (at: number, now: number): string =>
  now - at < 12 * HOUR_MS ? dateText(at).slice(11, 16) : minuteText(at);

const spanText = (ms: number): string =>
  ms < 2 * HOUR_MS ? `${Math.floor(ms / 60_000)} min` : `${Math.floor(ms / HOUR_MS)} h`;

const numberText = (value: number): string =>
  value.toLocaleString('en-US', { maximumFractionDigits: value < 10 ? 1 : 0 });
