/** The command `rates`: shows the traffic of the pair or of one queue in the last day or hour. */
import { Option, type Command } from 'commander';
import { bytesText, countText, durationText, minuteText, type ServerName } from '../../base/index.ts';
import { rateText } from '../../core/verdict/index.ts';
import { readFromActive } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { fetchQueue, rowIn } from '../queues/queue-requests.ts';
import { ownServerCommand, type ResponseOf, type TargetOptions } from '../target-options.ts';
import { jsonText } from '../terminal/json-text.ts';
import { tableLines } from '../terminal/table.ts';

type Flags = TargetOptions & Readonly<{ on: ServerName; last: 'day' | 'hour'; json: boolean }>;
type Point = Readonly<{ at: number; received: number }>;
type History<P> = Readonly<{ pairTime: number; everyMs: number; points: readonly P[] | null }>;
type Columns<P> = Readonly<Record<string, (point: P) => string>>;

const PAIR_COLUMNS: Columns<ResponseOf<'GET /pair-history'>['points'][number]> = {
  'in/s': ({ received }) => rateText(received),
  'out/s': ({ delivered }) => rateText(delivered),
  'bytes in/s': ({ bytesIn }) => bytesText(bytesIn),
  'bytes out/s': ({ bytesOut }) => bytesText(bytesOut),
  queued: ({ queued }) => countText(queued),
  clients: ({ clients }) => countText(clients),
};

const QUEUE_COLUMNS: Columns<NonNullable<ResponseOf<'GET /queue-history'>['points']>[number]> = {
  'in/s': ({ received }) => rateText(received),
  'acked/s': ({ acknowledged }) => rateText(acknowledged),
  'redelivered/s': ({ redelivered }) => rateText(redelivered),
  queued: ({ messages }) => countText(messages),
};

const BAR_LENGTH = 12;

export function addRatesCommand(program: Command): void {
  ownServerCommand(program, 'rates', 'show the rates of the pair or of a queue in the last day')
    .argument('[queue]', 'name of a queue; default: the whole pair')
    .addOption(
      new Option('--last <period>', 'a day has a row for each 15 minutes, an hour for each minute')
        .choices(['day', 'hour'])
        .default('day'),
    )
    .option('--json', 'print JSON', false)
    .action(async (name: string | undefined, flags: Flags) => {
      const [servers, range] = [await serversOf(flags.on, flags), flags.last];
      if (name === undefined)
        return print(
          await readFromActive(servers, (client) => client.get('/pair-history', { range })),
          PAIR_COLUMNS,
          flags,
        );
      const history = await readFromActive(servers, (client) =>
        client.get('/queue-history', { name, range }),
      );
      // This reports the unknown name.
      if (history.points === null && rowIn(await fetchQueue(flags, name), name) === null) return;
      print(history, QUEUE_COLUMNS, flags);
    });
}

function print<P extends Point>(history: History<P>, columns: Columns<P>, { json }: Flags): void {
  console.log(json ? jsonText(history) : rateLines(history, columns).join('\n'));
}

function rateLines<P extends Point>({ points: found, everyMs }: History<P>, columns: Columns<P>): string[] {
  const points = found ?? [];
  if (points.length === 0) return ['no rates were measured in this period'];
  const [head = '', ...lines] = tableLines([
    ['from', ...Object.keys(columns)],
    ...points.map((point) => [minuteText(point.at), ...Object.values(columns).map((cell) => cell(point))]),
  ]);
  const highest = Math.max(...points.map(({ received }) => received));
  return [
    head,
    ...points.flatMap(({ at, received }, n) => {
      const gapMs = at - everyMs - (points[n - 1]?.at ?? at);
      const bar = received === 0 ? '' : `  ${'#'.repeat(Math.ceil((BAR_LENGTH * received) / highest))}`;
      return [...(gapMs > 0 ? [`(not measured for ${durationText(gapMs)})`] : []), `${lines[n] ?? ''}${bar}`];
    }),
    `A row has the mean rates and highest numbers of ${durationText(everyMs)}. The bars show in/s.`,
  ];
}
