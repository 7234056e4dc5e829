/** Formats the details of both servers as a table with a column for each server. */
import { isServing } from '../../admin/index.ts';
import {
  bytesText,
  durationText,
  pluralText,
  SERVERS,
  timeOfDay,
  type ServerName,
} from '../../base/index.ts';
import { lockLabels, type LockLocation } from '../../core/pair/index.ts';
import {
  upgradeObstacleText,
  dropAccountText,
  forwardText,
  syncText,
  throttlingText,
  verdict,
  type Silences,
} from '../../core/verdict/index.ts';
import type { ServerStatus } from '../../reports/index.ts';
import { queueLines } from './queue-lines.ts';
import { wrapLines } from '../terminal/wrap.ts';

export type PairStatus = Readonly<{
  primary: ServerStatus | null;
  secondary: ServerStatus | null;
  /** The server that uses another `pair.secret` than the profile, and so reports nothing. */
  stranger?: ServerName;
  silences?: Silences;
}>;

const LABEL_WIDTH = 12;
const COLUMN_WIDTH = 46;

/** Each text of a list starts a new line. */
type Cell = string | readonly string[];
type Row = readonly [label: string, of: (status: ServerStatus) => Cell];

const rowsFor = (site: LockLocation | undefined): readonly Row[] => [
  ['state', (s) => s.state],
  ['since', sinceText],
  ['why', (s) => s.why],
  ['peer', peerText],
  [
    'lock',
    ({ lock }) => {
      const silent = site?.kind === 'witness' ? 'the witness' : 'its keeper';
      const held = lock.reliefFile !== null ? 'held (relief file)' : 'held';
      return `${lock.isHeld ? held : 'not held'}${lock.isKeeperAlive ? '' : `, ${silent} is not responding`}`;
    },
  ],
  [lockLabels(site).pathName, (s) => s.lock.reliefFile ?? s.lock.path],
  ['epoch', (s) => String(s.epoch)],
  ['in sync', (s) => (s.inSync.length === 0 ? 'none yet' : s.inSync.join(', '))],
  ['stamp', (s) => `${s.stamp.epoch}/${s.stamp.seq} (epoch/journal entry)`],
  [
    'lag',
    (s) =>
      s.lag === null ? '-' : `${pluralText(s.lag.entries, 'entry', 'entries')}, ${bytesText(s.lag.bytes)}`,
  ],
  ['sync', ({ sync }) => (sync === null ? '-' : syncText(sync))],
  ['clients', (s) => String(s.clients)],
  ['queued', (s) => pluralText(s.queuedMessages, 'message')],
  [lockLabels(site).name, (s) => `${shareText(s)}${agoText(s, 'share')}`],
  ...(site?.kind === 'witness' ? [] : [['gateway', gatewayCheckText] as const]),
  ['ports', (s) => checkText(s, 'ports')],
  ['disk space', (s) => checkText(s, 'room')],
  ['open files', (s) => checkText(s, 'descriptors')],
  ['store', (s) => s.store.path],
  ['store check', (s) => s.looks.find(({ need }) => need === 'integrity')?.value ?? '-'],
  ['store id', (s) => s.store.storeId],
  ['process', (s) => `${s.pid}, version ${s.version}`],
];

/** Rows that are shown only if a server has a value. */
const OPTIONAL_ROWS: readonly Row[] = [
  // A witness is its own gateway, unless the profile names another one.
  [
    'gateway',
    (s) => (s.lock.kind === 'witness' && s.gateway.lastAnswered === false ? gatewayCheckText(s) : ''),
  ],
  ['memory', ({ memory }) => `state ${bytesText(memory.state.bytes)} of ${bytesText(memory.state.bytesMax)}`],
  ['producers', (s) => throttlingText(s.replication) ?? ''],
  ['disk', (s) => optionalCheckText(s, 'disk')],
  ['disk speed', (s) => optionalCheckText(s, 'speed')],
  ['certificate', (s) => optionalCheckText(s, 'certificates')],
  ['cable', (s) => optionalCheckText(s, 'cable')],
  ['networks', (s) => optionalCheckText(s, 'networks')],
  ['clients at', (s) => optionalCheckText(s, 'clients')],
  [
    'waiting for',
    ({ notResponding = [] }) =>
      notResponding.map(({ what, since }) => `${what} for ${durationText(Date.now() - since)}`).join(', '),
  ],
  ['services', ({ services }) => (services === undefined ? '' : servicesText(services) || '-')],
  ['addresses', ({ addresses }) => (addresses === undefined ? '' : addressesText(addresses) || '-')],
  [
    'repository',
    ({ repositories = [] }) => repositories.map(({ name, text }) => `${name}: ${text}`).join('. '),
  ],
  [
    'queues',
    (status) => [
      ...queueLines(status, '', isServing(status)),
      ...(status.dropAccounts ?? []).map(dropAccountText),
    ],
  ],
  [
    'upgrade',
    ({ upgrade }) => (upgrade === undefined ? '' : `unfinished: ${upgradeObstacleText(upgrade).why}`),
  ],
  ['LDAP', ({ ldap }) => ldap?.state ?? ''],
  ['forwards', ({ forwards = [] }) => forwards.map(forwardStatusText).join('. ')],
];

export function statusScreen({ primary, secondary, silences }: PairStatus): string {
  const both = [primary, secondary] as const;
  const shown = [
    ...rowsFor((primary ?? secondary)?.lock),
    ...OPTIONAL_ROWS.filter(([, of]) => both.some((s) => s !== null && of(s).length > 0)),
  ];
  const cells = shown.map(([label, of]) => [label, ...both.map((s) => (s === null ? '' : of(s)))] as const);
  const verdictRow = [
    'verdict',
    silences?.primary?.why ?? verdict(primary, secondary).text,
    silences?.secondary?.why ?? verdict(secondary, primary).text,
  ] as const;
  const [state, ...rest] = cells;
  const rows = [['', ...SERVERS] as const, verdictRow, ...(state === undefined ? [] : [state]), ...rest];
  return rows.flatMap(([label, left = '', right = '']) => rowLines(label, left, right)).join('\n');
}

function rowLines(label: string, left: Cell, right: Cell): string[] {
  const wrap = (cell: Cell): string[] => [cell].flat().flatMap((text) => wrapLines(text, COLUMN_WIDTH));
  const columns = [wrap(left), wrap(right)] as const;
  const height = Math.max(columns[0].length, columns[1].length);
  return Array.from({ length: height }, (_, line) =>
    [
      (line === 0 ? label : '').padEnd(LABEL_WIDTH),
      (columns[0][line] ?? '').padEnd(COLUMN_WIDTH + 2),
      columns[1][line] ?? '',
    ]
      .join('')
      .trimEnd(),
  );
}

/** For the active server, this is the time at which it became active. */
function sinceText({ state, since, activeSince = since }: ServerStatus): string {
  const alone = state === 'ACTIVE' || activeSince === since ? '' : `; ${state} since ${timeOfDay(since)}`;
  return `${timeOfDay(activeSince)} (${durationText(Date.now() - activeSince)})${alone}`;
}

function peerText({ peer: { state, since, missedHeartbeats, isStopped } }: ServerStatus): string {
  if (missedHeartbeats !== undefined) return `${missedHeartbeats} heartbeats missed; last seen as ${state}`;
  return `${state} since ${timeOfDay(since)}${state === 'DEAD' && isStopped === true ? ', after a clean stop' : ''}`;
}

function forwardStatusText(forward: NonNullable<ServerStatus['forwards']>[number]): string {
  const { name, unreachable } = forward;
  if (unreachable !== null) return `${name} could not take over: ${unreachable}`;
  return `${name} ${forwardText(forward, Date.now())}`;
}

const addressesText = (addresses: NonNullable<ServerStatus['addresses']>): string =>
  addresses
    .filter(({ is }) => is !== 'gone')
    .map(({ address, interface: device, why }) => `${address} on ${device}${why === '' ? '' : `: ${why}`}`)
    .join('; ');

function servicesText(services: NonNullable<ServerStatus['services']>): string {
  const waiting = services.filter(({ state }) => state === 'stands by').length;
  const others = services
    .filter(({ state }) => state !== 'stands by')
    .map(({ name, state, since, token, why }) =>
      state === 'runs'
        ? `${name} since ${timeOfDay(since)}, token ${token}`
        : `${name} ${state}${why === '' ? '' : `: ${why}`}`,
    );
  return [...others, ...(waiting > 0 ? [`standby for ${waiting}`] : [])].join('; ');
}

function shareText({ share, looks }: ServerStatus): string {
  const check = looks.find(({ need }) => need === 'share');
  const record = share.recordVersion === null ? 'no record yet' : `record ${share.recordVersion}`;
  const reachability = share.isReachable ? 'reachable' : 'not responding';
  return `${share.isReachable && check?.isMet === false ? check.value : reachability}, ${record}`;
}

/** Returns `-` if this server does not report the value. */
const checkText = (status: ServerStatus, need: string): string => {
  const check = status.looks.find((one) => one.need === need);
  return check === undefined ? '-' : `${check.value}${agoText(status, need)}`;
};

const optionalCheckText = (status: ServerStatus, need: string): string =>
  status.looks.some((one) => one.need === need) ? checkText(status, need) : '';

function agoText({ looks }: ServerStatus, need: string): string {
  const check = looks.find((one) => one.need === need);
  return check === undefined ? '' : `, checked ${durationText(Date.now() - check.at)} ago`;
}

const gatewayCheckText = (status: ServerStatus): string =>
  `${gatewayText(status.gateway)}${agoText(status, 'gateway')}`;

function gatewayText({ hasEverAnswered, lastAnswered }: ServerStatus['gateway']): string {
  if (lastAnswered === null) return 'not checked yet';
  if (lastAnswered) return 'responding';
  return hasEverAnswered ? 'not responding' : 'has never responded; check gateway.host and gateway.port';
}
