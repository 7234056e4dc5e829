/** Lists clients and their sessions, disconnects clients, and ends sessions that are no longer used. */
import { Option, type Command } from 'commander';
import { LIST_MS_MAX } from '../../admin/index.ts';
import {
  bytesText,
  minuteText,
  pluralText,
  isTrafficSort,
  jmsProtocolText,
  TRAFFIC_SORTS,
  type ServerName,
} from '../../base/index.ts';
import { stallText } from '../../core/verdict/index.ts';
import { sendToActive, readFromActive, printRefusal, type Servers } from './active-server.ts';
import { addTopCommand, flowText } from './busiest.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';
import { parseCertainTimeSpan, parseTimeSpan } from '../terminal/duration.ts';
import { exitCode } from '../exit-codes.ts';
import { jsonText } from '../terminal/json-text.ts';
import { serverCommand, type ResponseOf, type BodyOf, type TargetOptions } from '../target-options.ts';
import { serversOf } from './servers.ts';

type ClientsPage = ResponseOf<'GET /clients'>;
type Row = ClientsPage['clients'][number];
type Query = Readonly<
  Partial<
    Record<
      'after' | 'unusedForMs' | 'clientId' | 'protocol' | 'search' | 'sort' | 'all' | 'slowFailover',
      string | number | null
    >
  >
>;
type Details = NonNullable<ClientsPage['details']>;

type ShowOptions = TargetOptions & Readonly<{ json: boolean }>;
type ListOptions = ShowOptions &
  Readonly<{
    unusedFor?: number;
    after?: string;
    search?: string;
    sort?: string;
    all: boolean;
    slowFailover: boolean;
  }>;
type NamedOptions = TargetOptions & Readonly<{ amqp: boolean }>;
type PurgeOptions = TargetOptions & Readonly<{ unusedFor: number; yes: boolean }>;

const AMQP_FLAG = [
  '--amqp',
  'the AMQP, OpenWire or STOMP client, if an MQTT client has the same ID',
  false,
] as const;

const named = (clientId: string, { amqp }: NamedOptions): Readonly<{ clientId: string; protocol?: 'amqp' }> =>
  amqp ? { clientId, protocol: 'amqp' } : { clientId };

/** `otherLines`: returns lines for the end of the list, about queued messages that belong to no client. */
export function addClientsCommand(
  program: Command,
  otherLines: (servers: Servers) => Promise<string[]>,
): Command {
  const clients = program.command('clients').description('manage clients and their sessions');
  serverCommand(clients, 'list', 'list sessions, 100 at a time, the oldest first')
    .option('--search <text>', 'show only clients with this text in their client ID, user or address')
    .addOption(
      new Option(
        '--sort <order>',
        'longest queue first, longest away first, by name, or the busiest first as in clients top; default with --search or --all: name',
      ).choices(['longest', 'away', 'name', ...Object.keys(TRAFFIC_SORTS)]),
    )
    .option('--all', 'include clients whose sessions end with their connections', false)
    .addOption(
      new Option('--slow-failover', 'show only connected clients that would notice a power cut late')
        .default(false)
        .conflicts('unusedFor'),
    )
    .option(
      '--unused-for <time>',
      'show only sessions that were not used for this long, for example 12h or 90d',
      parseTimeSpan,
    )
    .option('--after <mark>', 'show the next page; the previous page shows the mark')
    .option('--json', 'print JSON', false)
    .action(async (server: ServerName, { json, ...options }: ListOptions) => {
      const { unusedFor = 0, after = null, search = null, sort = null, all, slowFailover } = options;
      const query = { after, unusedForMs: unusedFor, search, sort, all: all ? 'yes' : null };
      const page = await fetchClients(server, options, {
        ...query,
        slowFailover: slowFailover ? 'yes' : null,
      });
      if (json) return console.log(jsonText(page));
      if (page.clients.length === 0)
        console.log(slowFailover ? noSlowClientsText(page) : 'no sessions found');
      for (const row of page.clients) console.log(lineOf(row));
      if (page.isPartial === true)
        console.log('There are too many clients to search all of them. These are the first matches.');
      if (page.next !== null) console.log(`For more, add --after ${quoteClientId(page.next)}`);
      else if (search === null && unusedFor === 0 && !slowFailover) {
        if (!all && !isTrafficSort(sort))
          for (const line of await transientLines(server, options)) console.log(line);
        for (const line of await otherLines(await serversOf(server, options))) console.log(line);
      }
    });
  addTopCommand(clients);
  serverCommand(clients, 'show', 'show a client, its topic filters or links, and why it last disconnected')
    .argument('<client-id>', 'client ID')
    .option(...AMQP_FLAG)
    .option('--json', 'print JSON', false)
    .action(
      async (server: ServerName, clientId: string, { json, ...options }: ShowOptions & NamedOptions) => {
        const { clients: found, details } = await fetchClients(server, options, {
          ...named(clientId, options),
          all: 'yes',
        });
        const [row] = found;
        if (json) console.log(jsonText(row === undefined ? null : { ...row, ...details }));
        else if (row !== undefined)
          for (const line of [...linesOf(row), ...(details === undefined ? [] : detailLines(details))])
            console.log(line);
        if (row !== undefined) return;
        const left = details?.left ?? null;
        const why = left === null ? '' : `; it disconnected on ${disconnectText(left)}`;
        console.error(`client ${quoteClientId(clientId)} is not connected and has no session${why}`);
        process.exitCode = exitCode('refused');
      },
    );
  serverCommand(clients, 'end', 'end a session, delete its queued messages and disconnect its client')
    .argument('<client-id>', 'client ID')
    .option(...AMQP_FLAG)
    .action(async (server: ServerName, clientId: string, options: NamedOptions) => {
      const report = await sendCommand(server, options, { type: 'end', ...named(clientId, options) });
      if (report !== null)
        console.log(`ended the session of ${quoteClientId(clientId)}; ${deletedText(report.messages)}`);
    });
  serverCommand(
    clients,
    'unsubscribe',
    "delete an AMQP client's durable subscription with its queued messages",
  )
    .argument('<client-id>', 'client ID')
    .argument('<name>', 'name of the subscription')
    .action(async (server: ServerName, clientId: string, name: string, options: TargetOptions) => {
      const report = await sendCommand(server, options, { type: 'unsubscribe', clientId, name });
      if (report !== null)
        console.log(`deleted the subscription ${quoteClientId(name)}; ${deletedText(report.messages)}`);
    });
  serverCommand(clients, 'disconnect', 'disconnect a client but keep its session; most clients reconnect')
    .argument('<client-id>', 'client ID')
    .option(...AMQP_FLAG)
    .action(async (server: ServerName, clientId: string, options: NamedOptions) => {
      const report = await sendCommand(server, options, { type: 'disconnect', ...named(clientId, options) });
      if (report !== null) console.log(`disconnected ${quoteClientId(clientId)}`);
    });
  serverCommand(clients, 'purge', 'end all sessions that were not used for a long time')
    .requiredOption(
      '--unused-for <time>',
      'minimum time without use, for example 12h or 90d',
      parseCertainTimeSpan,
    )
    .option('--yes', 'end the sessions; without this flag, only their number is shown', false)
    .action(async (server: ServerName, { unusedFor, yes, ...options }: PurgeOptions) => {
      const report = await sendCommand(server, options, {
        type: 'purge',
        unusedForMs: unusedFor,
        isTrial: !yes,
      });
      if (report === null) return;
      const { sessions, messages } = report;
      if (yes) return console.log(`ended ${pluralText(sessions, 'session')}; ${deletedText(messages)}`);
      console.log(
        `This would end ${pluralText(sessions, 'session')} with ${pluralText(messages, 'queued message')}. Add --yes to end them.`,
      );
    });
  return clients;
}

const noSlowClientsText = ({ isServing }: ClientsPage): string =>
  isServing
    ? 'no slow clients found'
    : 'no clients found: no server is active, or the active one is unreachable';

const deletedText = (messages: number): string =>
  `${pluralText(messages, 'queued message was', 'queued messages were')} deleted`;

const fetchClients = async (server: ServerName, options: TargetOptions, query: Query): Promise<ClientsPage> =>
  readFromActive(await serversOf(server, options), (client) =>
    client.get('/clients', query, { timeoutMs: LIST_MS_MAX }),
  );

/** Returns null if the command failed, after printing the reason. */
async function sendCommand(
  server: ServerName,
  options: TargetOptions,
  body: BodyOf<'POST /clients'>,
): Promise<Extract<ResponseOf<'POST /clients'>, { kind: 'done' }> | null> {
  const report = await sendToActive(await serversOf(server, options), (client) =>
    client.post('/clients', body),
  );
  if (report.kind === 'done') return report;
  printRefusal(report);
  return null;
}

const TRANSIENT_MAX = 20;

/** Lists the first connected clients whose sessions end with their connections, as those of most JMS programs do. */
async function transientLines(server: ServerName, options: TargetOptions): Promise<string[]> {
  const { clients, next } = await fetchClients(server, options, { all: 'yes' });
  const rows = clients.filter(({ isDurable }) => !isDurable);
  return [
    ...(rows.length === 0 ? [] : ['connected without a stored session:']),
    ...rows.slice(0, TRANSIENT_MAX).map((row) => `  ${lineOf(row)}`),
    ...(next !== null || rows.length > TRANSIENT_MAX ? ['For all connected clients, add --all'] : []),
  ];
}

const lineOf = (row: Row): string =>
  `${quoteClientId(row.clientId)}  ${row.protocol === undefined ? '' : `${jmsProtocolText(row.protocol, row.address !== null)}, `}${usageText(row)}, ${row.user === null ? '' : `user ${quoteClientId(row.user)}, `}${pluralText(row.subscriptions, 'subscription')}, ${pluralText(row.queuedMessages, 'queued message')}${row.powerCut === undefined ? '' : `, after a power cut: ${row.powerCut.text}`}${flowsOf(
    row,
  )
    .map(([name, text]) => `, ${name} (${text})`)
    .join('')}`;

/** Leaves out a direction without messages. */
const flowsOf = ({ traffic }: Row): (readonly [string, string])[] =>
  Object.entries(traffic ?? {}).flatMap(([name, flow]) =>
    flow.messages === 0 ? [] : [[name, flowText(flow)] as const],
  );

const linesOf = (row: Row): string[] => [
  `client         ${quoteClientId(row.clientId)}`,
  `user           ${row.user === null ? 'none (anonymous client)' : quoteClientId(row.user)}`,
  `use            ${usageText(row)}`,
  `expires        ${expiryText(row)}`,
  `subscriptions  ${row.subscriptions}`,
  `queued         ${pluralText(row.queuedMessages, 'message')}, ${bytesText(row.queuedBytes)}`,
  ...flowsOf(row).map(([name, text]) => `${name.padEnd(15)}${text}`),
  ...(row.powerCut === undefined ? [] : [`power cut      ${row.powerCut.text}`]),
];

function detailLines({ connection, left, filters, amqp, flow, sentTo = [] }: Details): string[] {
  const lines = filters.map(({ filter, qos }) => `filter         ${quoteClientId(filter)}, QoS ${qos}`);
  for (const sent of sentTo) lines.push(`sent to        ${quoteClientId(sent.topic)}: ${flowText(sent)}`);
  if (flow !== undefined) lines.push(...flowLines(flow));
  if (amqp !== undefined) lines.push(...amqpLines(amqp));
  if (left !== null) lines.unshift(`disconnected   ${disconnectText(left)}`);
  if (connection === null) return lines;
  const { since, protocol, keepAliveSeconds } = connection;
  const keepAlive = keepAliveSeconds === 0 ? 'no keep-alive' : `keep-alive ${keepAliveSeconds} s`;
  return [`since          ${minuteText(since)}, ${protocol}, ${keepAlive}`, ...lines];
}

function flowLines({
  ready,
  unacknowledged,
  acknowledged,
  lastAcknowledgedAt,
  stall,
}: NonNullable<Details['flow']>): string[] {
  if (ready + unacknowledged + acknowledged === 0) return [];
  const last = lastAcknowledgedAt === null ? '' : `, the last at ${minuteText(lastAcknowledgedAt)}`;
  return [
    `messages       ${ready} ready, ${unacknowledged} unacknowledged, ${acknowledged} acknowledged${last}`,
    ...(stall === null ? [] : [`not moving     ${stripUnprintable(stallText(stall))}`]),
  ];
}

function amqpLines({
  connections,
  links,
  linkCount,
  durables,
  durableCount,
}: NonNullable<Details['amqp']>): string[] {
  const where = (selector: string | null): string =>
    selector === null ? '' : ` where ${stripUnprintable(selector)}`;
  const more = linkCount + durableCount - links.length - durables.length;
  return [
    ...(connections > 1 ? [`connections    ${connections}`] : []),
    ...links.map(({ role, address, selector, credit, unsettled }) => {
      const place = address === null ? 'any address' : quoteClientId(address);
      return `${role.padEnd(15)}${place}${where(selector)}, credit ${credit}, ${unsettled} unsettled`;
    }),
    ...durables.map(({ name, queue, filter, selector, messages, unusedSince }) => {
      const use = unusedSince === null ? 'in use' : `unused since ${minuteText(unusedSince)}`;
      return `durable        ${quoteClientId(name)}: ${quoteClientId(filter)}${where(selector)}, ${use}, ${pluralText(messages, 'message')} in queue ${quoteClientId(queue)}`;
    }),
    ...(more > 0 ? [`and ${more} more`] : []),
  ];
}

const disconnectText = ({ at, why }: NonNullable<Details['left']>): string =>
  `${minuteText(at)}: ${stripUnprintable(why)}`;

function expiryText({ isDurable, endsAt, unusedSince }: Row): string {
  if (!isDurable) return 'with its connection';
  if (endsAt !== null) return minuteText(endsAt);
  return unusedSince === null ? 'not while its client is connected' : 'never';
}

function usageText({ address, unusedSince, hasLeftEarlier }: Row): string {
  if (address !== null) return `connected from ${address}`;
  if (hasLeftEarlier === true) return 'unused since an outage';
  return unusedSince === null ? 'connected' : `unused since ${minuteText(unusedSince)}`;
}
