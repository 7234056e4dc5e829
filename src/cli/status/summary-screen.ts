/**
 * Formats the summary of the pair in 80 columns: one word, its meaning, the facts, recent events and what to do
 * now. `status-screen.ts` shows all details.
 */
import { countWithNoun, otherServer, pluralText, timeOfDay, type ServerName } from '../../base/index.ts';
import { lockLabels, type LockLocation } from '../../core/pair/index.ts';
import {
  adviceFor,
  obstacleOf,
  pairVerdict,
  restoreAdvice,
  syncText,
  openProblems,
} from '../../core/verdict/index.ts';
import {
  describeEvent,
  isForcing,
  withoutMessageIds,
  withoutRepeatedVerdicts,
  type PairEvent,
} from '../../core/events/index.ts';
import type { ServerStatus } from '../../reports/index.ts';
import type { PairStatus } from './status-screen.ts';
import { queuesText } from '../queues/queue.ts';
import { WIDTH, wrapLines } from '../terminal/wrap.ts';

export type SummaryScreenInput = Readonly<{
  pair: PairStatus;
  pairName: string;
  /** Hosts of the servers and the share from the profile. A server that is responding reports its own host name. */
  hosts: Readonly<Record<ServerName | 'share', string>>;
  site?: LockLocation | undefined;
  /** Events of both servers in order of time; null if they can't be read. */
  events: readonly PairEvent[] | null;
  now: number;
  /** The server whose store on this machine was restored, and has not been active since. */
  restored?: ServerName | undefined;
}>;

const DAY_MS = 86_400_000;
const EVENTS_MAX = 6;

export function summaryScreen({
  pair,
  pairName,
  hosts,
  site,
  events,
  now,
  restored,
}: SummaryScreenInput): string {
  const found = pairVerdict(pair);
  // The server with another secret may be active.
  const isHidden = pair.stranger !== undefined && found.word === 'DOWN';
  const { word, means, why, todo } = isHidden ? pairVerdict({ primary: null, secondary: null }) : found;
  const isProtected = word === 'PROTECTED';
  // The restored server can't report this itself while it is stopped.
  const isToStart =
    restored !== undefined && pair[restored] === null && (word === 'NO ANSWER' || word === 'DOWN');
  const next = isToStart
    ? restoreAdvice(restored, word === 'DOWN' ? 'stop the other and start' : 'start')
    : todo;
  const advice = adviceFor({
    ...pair,
    verdict: { word, todo: next },
    now,
    forced: forcedIn(events ?? [], now),
  });
  const { flow, problems } = openProblems({ ...pair, verdict: found }, now);
  return [
    `${word}   ${pairName}   ${dayText(now)} ${timeOfDay(now)}`,
    ...wrapLines(means),
    ...(isProtected || isHidden ? [] : wrapLines(`Why: ${why}.`)),
    ...(flow.word === 'STUCK' ? wrapLines(`${flow.word}: ${flow.means}`) : []),
    '',
    ...factLines({ pair, hosts, site, now }),
    ...unresponsiveLines([pair.primary, pair.secondary]),
    ...(events === null ? [] : recentEventLines(events, now)),
    ...advice.problems.flatMap((text) => wrapLines(text)),
    ...(problems.some(({ command }) => command !== '')
      ? ['lockstep problems shows the next step for each problem.']
      : []),
    ...wrapLines(`Do now: ${advice.todo}`),
    ...((word === 'DOWN' && !isFirstStart(pair)) || word === 'NO ANSWER'
      ? wrapLines('If that does not help, see docs/EMERGENCY.md.')
      : []),
  ].join('\n');
}

/** Returns true if the only server that responds is new, and has found no pair on the share. */
function isFirstStart({ primary, secondary }: PairStatus): boolean {
  const alone = primary === null ? secondary : secondary === null ? primary : null;
  if (alone === null || alone.looks.some(({ isMet }) => isMet === false)) return false;
  return alone.stamp.epoch === 0 && alone.share.isReachable && alone.share.recordVersion === null;
}

function factLines({ pair, hosts, site, now }: Omit<SummaryScreenInput, 'pairName' | 'events'>): string[] {
  const { primary, secondary, stranger } = pair;
  const does = (name: ServerName): readonly [string, string] =>
    name === stranger
      ? ['running', 'with another pair.secret']
      : serverCells(name, pair[name], pair[otherServer(name)], now);
  const rows = [
    ['primary', primary?.host ?? hosts.primary, ...does('primary')],
    ['secondary', secondary?.host ?? hosts.secondary, ...does('secondary')],
    [lockLabels(site).name, hosts.share, ...shareCells([primary, secondary])],
  ] as const;
  const width = Math.min(24, Math.max(...rows.map(([, host]) => host.length)));
  const lines = rows.flatMap(([name, host, does, more]) => {
    const begin = `  ${name.padEnd(11)}${host.slice(0, width).padEnd(width + 3)}${does.padEnd(15)} `;
    const [first = '', ...rest] = wrapLines(more, WIDTH - begin.length);
    return [`${begin}${first}`.trimEnd(), ...rest.map((line) => `${' '.repeat(begin.length)}${line}`)];
  });
  return [...lines, ...countLine([primary, secondary])];
}

function serverCells(
  name: ServerName,
  own: ServerStatus | null,
  other: ServerStatus | null,
  now: number,
): readonly [does: string, more: string] {
  const since = (at: number): string => `since ${sinceText(at, now)}`;
  if (own === null) {
    if (other === null) return ['not responding', ''];
    const { state, isStopped, missedHeartbeats } = other.peer;
    if (isStopped === true) return ['stopped', since(other.peer.since)];
    if (state === 'DEAD') return ['not responding', since(other.peer.since)];
    return missedHeartbeats === undefined
      ? ['running', `the ${otherServer(name)} reaches it, but this machine does not`]
      : ['not responding', `${missedHeartbeats} heartbeats missed`];
  }
  const { activeSince = own.since } = own;
  switch (own.state) {
    case 'ACTIVE':
      return ['active', since(activeSince)];
    case 'ACTIVE_SYNC':
    case 'STANDALONE':
      return ['active, alone', `${activeSince === own.since ? '' : 'active '}${since(activeSince)}`];
    case 'PASSIVE':
      return ['standby', own.isNamed ? 'in sync' : obstacleOf(own).why];
    case 'PASSIVE_SYNC':
      return ['catching up', own.sync === null ? '' : syncText(own.sync)];
    default:
      return ['waiting', obstacleOf(own, other).why];
  }
}

function shareCells(both: readonly (ServerStatus | null)[]): readonly [does: string, more: string] {
  const responding = both.filter((one) => one !== null);
  if (responding.length === 0) return ['unknown', ''];
  const unreachable = responding.filter(({ share, looks }) => {
    const check = looks.find(({ need }) => need === 'share');
    return !share.isReachable || check?.isMet === false;
  });
  const holder = responding.find(({ lock }) => lock.isHeld);
  const relief =
    typeof holder?.lock.reliefFile === 'string' ? ' (relief file: the old lock is not free yet)' : '';
  const refused = responding
    .flatMap(({ looks }) => looks)
    .find(({ need, isMet }) => need === 'lock' && isMet === false);
  const none = refused === undefined ? 'no responding server holds the lock' : `lock: ${refused.value}`;
  const lock = holder === undefined ? none : `lock held by ${holder.server}${relief}`;
  if (unreachable.length === 0) return ['available', lock];
  const [value, ...others] = unreachable.map(({ share, looks }) =>
    share.isReachable ? looks.find(({ need }) => need === 'share')?.value : undefined,
  );
  // For example `empty`: it responds, but without the record of this pair.
  if (value !== undefined && value !== 'does not answer' && others.every((one) => one === value))
    return [value, lock];
  return ['not responding', `to the ${unreachable.map(({ server }) => server).join(' and the ')}; ${lock}`];
}

/** Lists paths and names that a server is waiting for. */
function unresponsiveLines(both: readonly (ServerStatus | null)[]): string[] {
  return both.flatMap((one) => {
    const [first, ...more] = one?.notResponding ?? [];
    if (one === null || first === undefined) return [];
    const others = more.length === 0 ? '' : ` and ${more.length} more (lockstep status shows all)`;
    return wrapLines(`The ${one.server} gets no response from ${first.what}${others}.`);
  });
}

function countLine(both: readonly (ServerStatus | null)[]): string[] {
  const responding = both.filter((one) => one !== null);
  const serving = responding.find(({ state }) => /^(ACTIVE|ACTIVE_SYNC|STANDALONE)$/.test(state));
  const disks = responding.flatMap(({ looks }) => looks.filter(({ need }) => need === 'room'));
  const counts = [
    ...(serving === undefined
      ? []
      : [countWithNoun(serving.clients, 'client'), countWithNoun(serving.queuedMessages, 'queued message')]),
    ...(disks.length === 0 ? [] : [`disk: ${disks.map(({ value }) => value).join(', ')}`]),
  ];
  const { forwards = [], queues = [] } = serving ?? {};
  const running = forwards.filter(({ state }) => state === 'runs').length;
  return [
    ...(counts.length === 0 ? [] : [`  ${counts.join('    ')}`.slice(0, WIDTH)]),
    ...(queues.length === 0 ? [] : [`  ${queuesText(queues)}`]),
    ...(forwards.length === 0 ? [] : [`  ${running} of ${pluralText(forwards.length, 'forward')} running`]),
  ];
}

/** Types of events to show: changes of the verdict, takeovers, commands, and alerts that could not be sent. */
const SHOWN: readonly PairEvent['type'][] = ['verdict', 'takeover', 'order', 'trigger'];

/** Such commands change nothing, and would push a failover off the screen. */
const isOnlyLooking = ({ type, fields }: PairEvent): boolean =>
  type === 'order' && ['browse', 'watch'].includes(fields.order);

function recentEventLines(events: readonly PairEvent[], now: number): string[] {
  const recent = withoutRepeatedVerdicts(events).filter(
    (event) => now - event.at < DAY_MS && SHOWN.includes(event.type) && !isOnlyLooking(event),
  );
  if (recent.length === 0) return ['Last 24 hours: no events.'];
  const shown = recent.slice(-EVENTS_MAX).flatMap((event) => {
    const who = event.type !== 'verdict' ? `the ${event.server} ` : '';
    const [first = '', ...rest] = wrapLines(`${who}${describeEvent(withoutMessageIds(event))}`, WIDTH - 9);
    return [`  ${timeOfDay(event.at)}  ${first}`, ...rest.map((line) => `         ${line}`)];
  });
  const more =
    recent.length > EVENTS_MAX ? ` (the last ${EVENTS_MAX} of ${recent.length}; lockstep log shows all)` : '';
  return [`Last 24 hours${more}`, ...shown];
}

/** Returns the server that was forced to be active today, unless an operator has run `salvage` since. */
function forcedIn(events: readonly PairEvent[], now: number): ServerName | undefined {
  const recent = events.filter(({ at }) => now - at < DAY_MS);
  const forced = recent.findLastIndex(isForcing);
  const isSalvaged = recent
    .slice(forced + 1)
    .some(({ type, fields }) => type === 'order' && fields.order === 'salvage');
  return isSalvaged ? undefined : recent[forced]?.server;
}

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'] as const;
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** For example `Fri 18 Dec`. */
function dayText(at: number): string {
  const date = new Date(at);
  return `${DAYS[date.getDay()] ?? ''} ${date.getDate()} ${MONTHS[date.getMonth()] ?? ''}`;
}

/** Adds the day if the time is more than 12 hours ago. */
const sinceText = (at: number, now: number): string =>
  now - at < DAY_MS / 2 ? timeOfDay(at) : `${dayText(at)} ${timeOfDay(at)}`;
