/** Formats the report as Markdown. Texts from operators and servers are escaped. */
import {
  TAKEOVER_CAUSES,
  takeoverKind,
  totalDuration,
  type PairHistory,
  type PairEvent,
} from '../../core/events/index.ts';
import { dateText, pluralText } from '../../base/index.ts';

/** The JSON form of a report. Later releases may add fields, but never remove any. */
export type AvailabilityReport = Readonly<{
  pair: string;
  /** ISO 8601. */
  madeAt: string;
  history: PairHistory | null;
  drills: readonly PairEvent[];
  orders: readonly PairEvent[];
  /** A sentence for each server whose events could not be read. */
  missing: readonly string[];
}>;

export function reportPage({ pair, madeAt, history, drills, orders, missing }: AvailabilityReport): string {
  const made = `Created ${dateText(Date.parse(madeAt))} from the event logs of both servers.`;
  if (history === null)
    return page([
      `# ${escapeMarkdown(pair)}`,
      'According to the events, no server was active in this period.',
      made,
    ]);
  return page([
    `# ${escapeMarkdown(pair)}, ${dateText(history.from)} to ${dateText(history.to)}`,
    summary(history, drills, orders),
    missing.length === 0 ? '' : `**Incomplete**: ${missing.map(escapeMarkdown).join('. ')}.`,
    table(
      'Interruptions',
      ['from', 'duration', 'active afterwards', 'reason'],
      history.interruptions.map(({ from, to, next, why }) => [
        dateText(from),
        lengthText(to - from),
        next,
        why,
      ]),
    ),
    table(
      'Takeovers',
      ['time', 'new active server', 'cause', 'reason'],
      history.takeovers.map(({ at, to, cause }) => [
        dateText(at),
        to,
        takeoverKind(cause),
        TAKEOVER_CAUSES[cause],
      ]),
    ),
    table(
      'Drills',
      ['time', 'kind', 'by', 'outcome', 'acknowledged', 'delivered', 'longest wait'],
      drills.flatMap(drillRow),
    ),
    table('Commands', ['time', 'server', 'command', 'by', 'reason', 'outcome'], orders.flatMap(commandRow)),
    table(
      'Unknown',
      ['from', 'duration'],
      history.unknown.map(({ from, to }) => [dateText(from), lengthText(to - from)]),
    ),
    `${made} An interruption starts when a server detects it. If a machine froze or a cable was cut, clients notice up to timing.peerTimeout earlier. Times are only as accurate as the clocks of the two servers.`,
  ]);
}

const page = (parts: readonly string[]): string => `${parts.filter((part) => part !== '').join('\n\n')}\n`;

function summary(history: PairHistory, drills: readonly PairEvent[], orders: readonly PairEvent[]): string {
  const { from, to, servedMs, protectedMs, interruptions, takeovers, unknown } = history;
  const known = to - from - totalDuration(unknown);
  const longest = Math.max(0, ...interruptions.map((gap) => gap.to - gap.from));
  const ordered = takeovers.filter(({ isOrdered }) => isOrdered).length;
  const passed = drills.filter((event) => event.type === 'drill' && event.fields.outcome === 'passed').length;
  const rows: readonly (readonly string[])[] = [
    [
      'in service',
      percent(servedMs, known),
      `${pluralText(interruptions.length, 'interruption')}, ${lengthText(totalDuration(interruptions))} in total, longest ${lengthText(longest)}`,
    ],
    [
      'protected',
      percent(protectedMs, known),
      `${lengthText(Math.max(0, known - protectedMs))} without protection`,
    ],
    [
      'takeovers',
      String(takeovers.length),
      `${pluralText(takeovers.length - ordered, 'failover')}, ${pluralText(ordered, 'switchover')}`,
    ],
    ['drills', String(drills.length), `${passed} passed`],
    ['commands', String(orders.length), ''],
    ['unknown', lengthText(totalDuration(unknown)), 'not included in the percentages'],
  ];
  return ['| | | |', '|---|--:|---|', ...rows.map(line)].join('\n');
}

function table(title: string, heads: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return '';
  return [`## ${title}`, '', line(heads), `|${heads.map(() => '---|').join('')}`, ...rows.map(line)].join(
    '\n',
  );
}

const line = (cells: readonly string[]): string => `| ${cells.map(escapeMarkdown).join(' | ')} |`;

const drillRow = (event: PairEvent): string[][] => {
  if (event.type !== 'drill') return [];
  const { kind, by, outcome, why, acknowledged, delivered, gap } = event.fields;
  const result = why === '' ? outcome : `${outcome}: ${why}`;
  return [[dateText(event.at), kind, by, result, String(acknowledged), String(delivered), lengthText(gap)]];
};

const commandRow = (event: PairEvent): string[][] => {
  if (event.type !== 'order') return [];
  const { order, by, why, outcome } = event.fields;
  return [[dateText(event.at), event.server, order, by, why, outcome]];
};

/** Rounds down, so that 100 % means all of it. */
function percent(part: number, total: number): string {
  if (total <= 0) return 'unknown';
  return part >= total ? '100 %' : `${(Math.floor((part / total) * 1_000_000) / 10_000).toFixed(4)} %`;
}

function lengthText(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1_000).toFixed(1)} s`;
  const minutes = Math.round(ms / 60_000);
  const [days, hours] = [Math.floor(minutes / 1_440), Math.floor((minutes % 1_440) / 60)];
  return [days > 0 ? `${days} d` : '', hours > 0 ? `${hours} h` : '', `${minutes % 60} min`]
    .filter((part) => part !== '')
    .join(' ');
}

/** Escapes Markdown and HTML, and replaces control characters. */
const escapeMarkdown = (text: string): string =>
  text
    .replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll(/[\\`*_{}[\]|#~!]/g, (mark) => `\\${mark}`);
