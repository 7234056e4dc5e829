/** Formats the numbers of queues for the terminal: a table of many, and the lines of one. */
import { bytesText, countText, countWithNoun, durationText, PROTOCOLS } from '../../base/index.ts';
import { queueRemarks, rateText, STALL_LABELS, stallText } from '../../core/verdict/index.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';
import { tableLines } from '../terminal/table.ts';
import type { QueueRow, QueuesPage } from './queue-requests.ts';

type Clients = NonNullable<QueuesPage['clients']>;

/** A standby does not have every number. */
const known = (value: number | undefined, text = countText): string =>
  value === undefined ? '-' : text(value);

const COLUMNS: Readonly<Record<string, (row: QueueRow, now: number, isServing: boolean) => string>> = {
  ready: ({ ready, messages }) => countText(ready ?? messages),
  unacked: ({ unacknowledged }) => known(unacknowledged),
  delayed: ({ delayed }) => known(delayed),
  dead: ({ deadLetters }) => countText(deadLetters),
  oldest: ({ oldestAt }, now) => (oldestAt === null ? '-' : durationText(now - oldestAt)),
  consumers: ({ consumers, readers }, _, isServing) => (isServing ? countText(consumers ?? readers) : '-'),
  'in/s': ({ rates }) => known(rates?.received, rateText),
  'acked/s': ({ rates }) => known(rates?.acknowledged, rateText),
  'redelivered/s': ({ rates }) => known(rates?.redelivered, rateText),
};

const inDoubtNote = ({ inDoubt = 0 }: QueueRow): string[] =>
  inDoubt === 0 ? [] : [`${countText(inDoubt)} in doubt`];

/** `now`: pair time (ms). */
export function queueTable(rows: readonly QueueRow[], now: number, isServing = true): string[] {
  const lines = [
    { cells: ['queue', ...Object.keys(COLUMNS)], notes: [] },
    ...rows.map((row) => ({
      cells: [quoteClientId(row.name), ...Object.values(COLUMNS).map((cell) => cell(row, now, isServing))],
      notes: [
        ...(row.stall ? [STALL_LABELS[row.stall.cause]] : []),
        ...inDoubtNote(row),
        ...queueRemarks(row),
      ],
    })),
  ];
  return tableLines(lines.map(({ cells }) => cells)).map((line, n) =>
    `${line}  ${stripUnprintable(lines[n]?.notes.join('; ') ?? '')}`.trimEnd(),
  );
}

/** Empty on a standby. */
export function flowLines(row: QueueRow, now: number): string[] {
  const {
    ready,
    unacknowledged,
    delayed,
    retrying = 0,
    deadLetters,
    bytes,
    oldestAt,
    totals,
    rates,
    stall,
  } = row;
  if (totals === undefined || rates === undefined) return [];
  const retries = retrying === 0 ? '' : ` (${countText(retrying)} for redelivery)`;
  const traffic = (key: keyof typeof totals): string =>
    `${rateText(rates[key])} per second, ${countText(totals[key])} since this server became active`;
  return [
    ...(stall ? [`not moving   ${stripUnprintable(stallText(stall))}`] : []),
    `messages     ${known(ready)} ready, ${known(unacknowledged)} unacknowledged${inDoubtNote(row)
      .map((note) => ` (${note})`)
      .join('')}, ${known(delayed)} delayed${retries}, ${countText(deadLetters)} dead; ${bytesText(bytes)}`,
    ...(oldestAt === null ? [] : [`oldest       ${durationText(now - oldestAt)}`]),
    `in           ${traffic('received')}`,
    `acknowledged ${traffic('acknowledged')}`,
    `redelivered  ${traffic('redelivered')}`,
  ];
}

export function clientLines(
  { consumers, consumerCount, producers, producerCount }: Clients,
  now: number,
): string[] {
  const last = (at: number | null): string => (at === null ? '' : `, the last ${durationText(now - at)} ago`);
  const waiting = (since?: number): string =>
    since === undefined ? '' : `; waiting for space for ${durationText(Math.max(0, now - since))}`;
  const more = (count: number, what: string): string[] =>
    count > 0 ? [`             and ${countWithNoun(count, `more ${what}`)}`] : [];
  return [
    ...consumers.map((one) => {
      const who = `${one.forward === undefined ? clientText(one) : `forward ${one.forward}`}${one.selector === null ? '' : `, selector ${stripUnprintable(one.selector)}`}`;
      return one.isBrowser
        ? `browser      ${who}`
        : `consumer     ${who}: ${countText(one.unacknowledged)} unacknowledged, ${countText(one.acknowledged)} acknowledged${last(one.lastAcknowledgedAt)}`;
    }),
    ...more(consumerCount - consumers.length, 'consumer'),
    ...producers.map(
      (one) =>
        `producer     ${clientText(one)}: ${countText(one.sent)} sent${last(one.lastSentAt)}${waiting(one.waitingSince)}`,
    ),
    ...more(producerCount - producers.length, 'producer'),
  ];
}

const clientText = ({
  clientId,
  protocol,
  user,
  address,
}: Clients['consumers' | 'producers'][number]): string =>
  `${quoteClientId(clientId)}, ${user === null ? 'anonymous' : `user ${quoteClientId(user)}`}, ${PROTOCOLS[protocol].title}${address === null ? '' : ` from ${address}`}`;
