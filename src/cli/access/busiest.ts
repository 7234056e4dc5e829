/** The command `clients top`: shows the clients and users that send or receive most. */
import { Option, type Command } from 'commander';
import { LIST_MS_MAX } from '../../admin/index.ts';
import {
  bytesText,
  countText,
  countWithNoun,
  PROTOCOLS,
  TRAFFIC_SORTS,
  type Flow,
  type ServerName,
  type Traffic,
  type TrafficSort,
} from '../../base/index.ts';
import { rateText } from '../../core/verdict/index.ts';
import { exitCode } from '../exit-codes.ts';
import { serverCommand, type ResponseOf, type TargetOptions } from '../target-options.ts';
import { jsonText } from '../terminal/json-text.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { tableLines } from '../terminal/table.ts';
import { readFromActive } from './active-server.ts';
import { serversOf } from './servers.ts';

type Flags = TargetOptions &
  Readonly<{ sort: TrafficSort; topic?: string; queue?: string; search?: string; json: boolean }>;
type Clients = ResponseOf<'GET /clients'>;
type Users = ResponseOf<'GET /user-traffic'>;

const SHOWN_MAX = 15;

export function addTopCommand(clients: Command): void {
  serverCommand(clients, 'top', 'show the busiest clients and users, with their rates and counts')
    .addOption(
      new Option('--sort <order>', 'messages or bytes, per second or in total; in: sent by the client')
        .choices(Object.keys(TRAFFIC_SORTS))
        .default('in'),
    )
    .option('--topic <filter>', 'show only the senders to this topic or MQTT filter')
    .addOption(new Option('--queue <name>', 'show only the senders to this queue').conflicts('topic'))
    .option('--search <text>', 'show only those with this text in their client ID, user or address')
    .option('--json', 'print JSON, with up to 100 of each', false)
    .action(showBusiest);
}

async function showBusiest(server: ServerName, flags: Flags): Promise<void> {
  const { sort, topic = null, queue = null, search = null, json } = flags;
  const found = await readFromActive(await serversOf(server, flags), async (client) => {
    const wait = { timeoutMs: LIST_MS_MAX };
    // The last release does not know this request, and the error says so.
    const users = await client.get('/user-traffic', { sort, search }, wait);
    return { ...(await client.get('/clients', { sort, topic, queue, search }, wait)), users };
  });
  const { isServing, clients } = found;
  const users = (topic ?? queue) === null ? found.users : null;
  if (json) console.log(jsonText({ isServing, clients, users: users?.users }));
  else if (isServing) for (const line of busiestLines(found, users)) console.log(line);
  if (isServing) return;
  console.error(
    'the traffic is unknown: no server is active, or the active one is unreachable or not yet upgraded',
  );
  process.exitCode = exitCode('refused');
}

const HEADS = ['in/s', 'bytes in/s', 'out/s', 'bytes out/s', 'in', 'bytes in', 'out', 'bytes out'];

function cellsOf(traffic: Traffic | undefined): string[] {
  const flows = traffic === undefined ? [] : [traffic.in, traffic.out];
  return [
    ...flows.flatMap((flow) => [rateText(flow.messagesPerSecond), bytesText(flow.bytesPerSecond)]),
    ...flows.flatMap((flow) => [countText(flow.messages), bytesText(flow.bytes)]),
  ];
}

const userText = (user: string | null): string => (user === null ? '(anonymous)' : quoteClientId(user));

const moreLines = (matches: number, noun: string): string[] =>
  matches > SHOWN_MAX ? [`and ${countWithNoun(matches - SHOWN_MAX, `more ${noun}`)}`] : [];

function busiestLines({ clients, matches = 0 }: Clients, users: Users | null): string[] {
  const clientRows = clients
    .slice(0, SHOWN_MAX)
    .map(({ clientId, protocol, user, address, traffic }) => [
      quoteClientId(clientId),
      userText(user),
      address === null ? 'not connected' : `${PROTOCOLS[protocol ?? 'mqtt'].title} ${address}`,
      ...cellsOf(traffic),
    ]);
  const lines =
    clients.length === 0
      ? ['no clients found']
      : [
          ...tableLines([['client', 'user', 'from', ...HEADS], ...clientRows], 3),
          ...moreLines(matches, 'client'),
        ];
  if (users === null || users.matches === 0) return lines;
  const userRows = users.users
    .slice(0, SHOWN_MAX)
    .map(({ user, connections, traffic }) => [userText(user), countText(connections), ...cellsOf(traffic)]);
  return [
    ...lines,
    '',
    ...tableLines([['user', 'connections', ...HEADS], ...userRows]),
    ...moreLines(users.matches, 'user'),
  ];
}

/** For example `1,200 messages, 4.7 KiB; now 40/s, 160 B/s`. */
export const flowText = ({ messages, bytes, messagesPerSecond, bytesPerSecond }: Flow): string =>
  `${countWithNoun(messages, 'message')}, ${bytesText(bytes)}; now ${rateText(messagesPerSecond)}/s, ${bytesText(bytesPerSecond)}/s`;
