/** Summarises the history of the pair: totals for a period, its parts for a chart, and its events. */
import * as z from 'zod';
import { AdminError, adminErrors, listOf, serverNameSchema, timestamp } from '../../admin/index.ts';
import {
  historyOf,
  totalDuration,
  timelineOf,
  withoutRepeatedVerdicts,
  PAIR_CONDITIONS,
  EVENT_LABELS,
  eventSentence,
  withoutSearchTexts,
  type PairEvent,
  type RecordedEvents,
  type TimeRange,
} from '../../core/events/index.ts';
import { endpoint } from './admin-endpoint.ts';
import { seesPreviews } from './visibility.ts';

const DAY_MS = 86_400_000;
const SEGMENTS_MAX = 300;
const EVENTS_MAX = 100;
/** Events that are shown only on request, because their consequences are events too. */
const DETAILS: readonly PairEvent['type'][] = ['state', 'peer', 'lock'];
/** Reading messages changes nothing, and each page is an event. */
const isDetail = ({ type, fields }: PairEvent): boolean =>
  DETAILS.includes(type) || (type === 'order' && fields.order === 'browse');

const word = z.enum([...PAIR_CONDITIONS, 'NO ANSWER']);

const responseSchema = z.object({
  from: timestamp.describe('Later than `since` if older events are missing.'),
  to: timestamp,
  totals: z
    .object({
      downMs: z.number().describe('Total time during which no server was active.'),
      protectedMs: z.number(),
      unknownMs: z.number(),
      failovers: z.number(),
      switchovers: z.number(),
    })
    .nullable()
    .describe('Null: no server was active.'),
  parts: listOf(z.object({ from: timestamp, to: timestamp, word, active: serverNameSchema.nullable() })),
  events: listOf(
    z.object({
      at: timestamp,
      type: z.string().describe('As in docs/reference/events.md, or `interruption`.'),
      server: serverNameSchema.nullable().describe('The server that reported it.'),
      word: word.nullable().describe('The verdict, if the event is one.'),
      text: z.string(),
      label: z.string().optional().describe('The type in plain words. Absent for a verdict.'),
    }),
  ).describe('Newest first.'),
  missing: z.string().nullable().describe('Why the events of the other server are missing.'),
});

export const historyEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the history of the pair, from the latest events of both servers.',
  query: {
    since: 'milliseconds since 1970; by default a day ago',
    search: 'only events with this text',
    details: 'yes: include state changes, lock events and the reading of messages',
  },
  responseSchema,
  handle: async (server, _, { query, principal }) => {
    const { clock, events: both } = server;
    const to = clock.wall();
    const from = Math.min(to, Number(query.get('since') ?? to - DAY_MS));
    if (Number.isNaN(from))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('since=, in milliseconds since 1970'));
    const { missing, ...recorded } = await both.latest();
    const wanted = { search: query.get('search') ?? '', hasDetails: query.get('details') === 'yes' };
    const events = seesPreviews(server, principal)
      ? recorded.events
      : recorded.events.map(withoutSearchTexts);
    return { ...summariseHistory({ ...recorded, events }, { from, to }, wanted), missing };
  },
});

export function summariseHistory(
  recorded: RecordedEvents,
  period: TimeRange,
  { search, hasDetails }: Readonly<{ search: string; hasDetails: boolean }>,
): Omit<z.infer<typeof responseSchema>, 'missing'> {
  const history = historyOf(recorded, period);
  const { from, to } = history ?? period;
  const { interruptions = [], takeovers = [] } = history ?? {};
  const switchovers = takeovers.filter(({ isOrdered }) => isOrdered).length;
  const rows = [
    ...withoutRepeatedVerdicts(recorded.events)
      .filter((event) => event.at >= period.from && (hasDetails || !isDetail(event)))
      .map(rowOf),
    ...interruptions.map((gap) => ({
      at: gap.from,
      type: 'interruption',
      label: 'Interruption',
      server: null,
      word: null,
      text: `No server was active for ${secondsText(gap.to - gap.from)}.`,
    })),
  ].filter(({ type, label = '', word: verdict, text }) =>
    `${type} ${label} ${verdict ?? ''} ${text}`.toLowerCase().includes(search.toLowerCase()),
  );
  return {
    from,
    to,
    totals: history && {
      downMs: totalDuration(interruptions),
      protectedMs: history.protectedMs,
      unknownMs: totalDuration(history.unknown),
      failovers: takeovers.length - switchovers,
      switchovers,
    },
    parts: timelineOf(recorded, { from, to }).slice(-SEGMENTS_MAX),
    events: rows.sort((a, b) => b.at - a.at).slice(0, EVENTS_MAX),
  };
}

function rowOf(event: PairEvent): Row {
  const { at, type, server } = event;
  if (event.type !== 'verdict')
    return { at, type, server, word: null, label: EVENT_LABELS[type], text: eventSentence(event) };
  const { word: found, why } = event.fields;
  return {
    at,
    type,
    server,
    word: found as Row['word'],
    text: why.replace(/(?<=\. )[ps](?=\w+ary:)/, (first) => first.toUpperCase()),
  }; // The table of events lists the same words.
}
type Row = z.infer<typeof responseSchema>['events'][number];

const secondsText = (ms: number): string =>
  ms < 60_000 ? `${Math.max(0.1, Math.round(ms / 100) / 10)} s` : `${Math.round(ms / 60_000)} min`;
