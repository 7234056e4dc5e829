/** Summarises the history of the pair: totals for a period, its parts for a chart, and its events. */
import * as z from 'zod';
import { AdminFault, adminFaults, listOf, serverName, time } from '../../admin/index.ts';
import {
  historyOf,
  lengthOf,
  partsOf,
  sentenceOf,
  withoutRepeats,
  WORDS,
  type PairEvent,
  type Stretch,
} from '../../core/events/index.ts';
import { order } from './order.ts';

const DAY_MS = 86_400_000;
const PARTS_MAX = 300;
const EVENTS_MAX = 100;
/** Events that are shown only on request, because their consequences are events too. */
const DETAILS: readonly PairEvent['type'][] = ['state', 'peer', 'lock'];

const word = z.enum([...WORDS, 'NO ANSWER']);

const answers = z.object({
  from: time.describe('Later than `since` if older events are missing.'),
  to: time,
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
  parts: listOf(z.object({ from: time, to: time, word, active: serverName.nullable() })),
  events: listOf(
    z.object({
      at: time,
      type: z.string().describe('As in ALARMS.md, or `interruption`.'),
      server: serverName.nullable().describe('The server that reported it.'),
      word: word.nullable().describe('The verdict, if the event is one.'),
      text: z.string(),
    }),
  ).describe('Newest first.'),
  missing: z.string().nullable().describe('Why the events of the other server are missing.'),
});

export const historyPage = order({
  role: 'look',
  meaning: 'Returns the history of the pair, from the latest events of both servers.',
  query: {
    since: 'milliseconds since 1970; by default a day ago',
    search: 'only events with this text',
    details: 'yes: include state changes and lock events',
  },
  answers,
  act: async ({ clock, events: both }, _, { query }) => {
    const to = clock.wall();
    const from = Math.min(to, Number(query.get('since') ?? to - DAY_MS));
    if (Number.isNaN(from))
      throw new AdminFault('LS_ADMIN_BODY', adminFaults.LS_ADMIN_BODY('since=, in milliseconds since 1970'));
    const { events, missing } = await both.latest();
    const wanted = { search: query.get('search') ?? '', hasDetails: query.get('details') === 'yes' };
    return { ...summary(events, { from, to }, wanted), missing };
  },
});

/** `events`: sorted by time. */
export function summary(
  events: readonly PairEvent[],
  period: Stretch,
  { search, hasDetails }: Readonly<{ search: string; hasDetails: boolean }>,
): Omit<z.infer<typeof answers>, 'missing'> {
  const history = historyOf(events, period);
  const { from, to } = history ?? period;
  const { interruptions = [], takeovers = [] } = history ?? {};
  const switchovers = takeovers.filter(({ isOrdered }) => isOrdered).length;
  const rows = [
    ...withoutRepeats(events)
      .filter(({ at, type }) => at >= period.from && (hasDetails || !DETAILS.includes(type)))
      .map(rowOf),
    ...interruptions.map((gap) => ({
      at: gap.from,
      type: 'interruption',
      server: null,
      word: null,
      text: `No server was active for ${secondsText(gap.to - gap.from)}.`,
    })),
  ].filter(({ type, word: verdict, text }) =>
    `${type} ${verdict ?? ''} ${text}`.toLowerCase().includes(search.toLowerCase()),
  );
  return {
    from,
    to,
    totals: history && {
      downMs: lengthOf(interruptions),
      protectedMs: history.protectedMs,
      unknownMs: lengthOf(history.unknown),
      failovers: takeovers.length - switchovers,
      switchovers,
    },
    parts: partsOf(events, { from, to }).slice(-PARTS_MAX),
    events: rows.sort((a, b) => b.at - a.at).slice(0, EVENTS_MAX),
  };
}

function rowOf(event: PairEvent): Row {
  const { at, type, server } = event;
  if (event.type !== 'verdict')
    return { at, type, server, word: null, text: `${server}: ${sentenceOf(event)}` };
  const { word: found, why } = event.fields;
  return { at, type, server, word: found as Row['word'], text: why }; // The table of events lists the same words.
}
type Row = z.infer<typeof answers>['events'][number];

const secondsText = (ms: number): string =>
  ms < 60_000 ? `${Math.max(0.1, Math.round(ms / 100) / 10)} s` : `${Math.round(ms / 60_000)} min`;
