/**
 * Lists and ends sessions, and disconnects clients. There may be a million sessions, so a server handles only some in
 * each turn of its event loop, and answers with one page.
 */
import * as z from 'zod';
import {
  addToTopN,
  isBusier,
  isTrafficSort,
  pluralText,
  turnsOf,
  countWithNoun,
  JMS_PROTOCOLS,
} from '../../base/index.ts';
import {
  AdminError,
  adminErrors,
  CLIENT_BYTES_MAX,
  listOf,
  resultSchema,
  timestamp,
} from '../../admin/index.ts';
import {
  hasLossMark,
  LOSS_MARK,
  queueAddress,
  type DeclaredQueueView,
  type Session,
} from '../../core/broker/index.ts';
import { waitText } from '../../core/doctor/index.ts';
import { serves } from '../../core/pair/index.ts';
import { describeClient } from '../../runtime/access/index.ts';
import { searchClients, isClientSort } from '../clients/client-search.ts';
import { DeletedMessages } from '../clients/deleted-messages.ts';
import {
  connectionOf,
  countAwayAmqpClients,
  countedClients,
  countersOf,
  findMqttClient,
  trafficOf,
  durableClients,
  findAmqpClient,
  withAmqpClients,
  type ListedAmqpClient,
  type ListedClient,
  type ListingDeps,
} from '../clients/listed-clients.ts';
import { withCommitTimeout, unconfirmedResult } from '../commit-timeout.ts';
import { clientApiErrors } from '../errors.ts';
import type { ServerContext } from '../context.ts';
import { sessionFlowOf } from '../queues/session-flow.ts';
import { type ClientWait, sessionFlowSchema, powerCutWait, waitSummary } from '../../reports/index.ts';
import { amqpDetails, amqpDetailsOf } from './amqp-details.ts';
import { endpoint, refusedResult } from './admin-endpoint.ts';
import { flowSchema, TRAFFIC_SORTS_TEXT, trafficSchema } from './traffic-schema.ts';
import { refuseIfPrepared } from './transactions.ts';

/** Maximum number of sessions in one answer, and of filters for one session. */
const CLIENTS_MAX = 100;
/** Number of sessions to check without a pause, and of queues to end at a time. Ending a session is a separate operation. */
const [SCAN_BATCH, END_BATCH] = [100, 200] as const;
/** Limits the names in one answer, because each client ID or filter can have 64 KiB. */
const NAMES_BYTES_MAX = 256 * 1024;
const TOPICS_MAX = 10;
const CLIENT_SHOWN_MAX = 200;
/** Cuts a long name, which would push other events out of the log. */
const truncateId = (clientId: string): string => clientId.slice(0, CLIENT_SHOWN_MAX);

type Server = ListingDeps & Pick<ServerContext, 'clock' | 'log' | 'replication'>;

export const clientRow = z.object({
  clientId: z.string(),
  protocol: z
    .enum(JMS_PROTOCOLS)
    .optional()
    .describe(
      'Absent for MQTT. The other protocols share their client IDs. Their session consists of their durable subscriptions, and shows `amqp` while it has no connection.',
    ),
  user: z.string().nullable(),
  address: z.string().nullable(),
  unusedSince: timestamp.nullable(),
  hasLeftEarlier: z
    .boolean()
    .optional()
    .describe(
      'The client was connected when service stopped. `unusedSince` is the time at which it began again.',
    ),
  endsAt: timestamp.nullable(),
  subscriptions: z.number(),
  queuedMessages: z.number(),
  queuedBytes: z.number(),
  isDurable: z.boolean().describe('The session outlives its connection.'),
  traffic: trafficSchema.optional(),
  powerCut: powerCutWait
    .optional()
    .describe(
      "The wait if the active server's machine lost power. Only for connected clients in `GET /clients`.",
    ),
});

type Row = z.infer<typeof clientRow>;

const details = z.object({
  filters: listOf(z.object({ filter: z.string(), qos: z.number() })).describe(
    'The first 100 filters; `subscriptions` is the total number.',
  ),
  connection: z
    .object({
      since: timestamp,
      protocol: z.string(),
      keepAliveSeconds: z
        .number()
        .describe('0: no keep-alive. For AMQP, the idle time-out that the client has announced.'),
    })
    .nullable(),
  left: z
    .object({ at: timestamp, why: z.string() })
    .nullable()
    .describe(
      'When and why the client last disconnected. The active server remembers this for the last 10,000 clients.',
    ),
  sentTo: listOf(z.object({ topic: z.string(), ...flowSchema.shape }))
    .optional()
    .describe(`The ${TOPICS_MAX} topics and queues to which it sends most, as MQTT clients write them.`),
  flow: sessionFlowSchema.optional().describe('How the queue of an MQTT session is moving.'),
  amqp: amqpDetails
    .optional()
    .describe('Only for an AMQP, OpenWire or STOMP client, whose `filters` are empty.'),
});

export const clientsEndpoint = endpoint({
  role: 'look',
  meaning:
    'Lists clients with sessions that outlive their connections, 100 at a time. With `all`, lists every client.',
  query: {
    after: '`next` of the previous page',
    unusedForMs: 'only sessions that were not used for this long',
    clientId: 'only this client, with `details`',
    protocol:
      '`amqp`: with `clientId`, the AMQP, OpenWire or STOMP client even if an MQTT client has the same ID',
    search: 'only clients with this text in their client ID, user or address; ignores case',
    sort: `\`longest\`: most queued messages first. \`away\`: longest disconnected first. \`name\`: by client ID; default with \`search\` or \`all\`. Otherwise, the oldest session comes first. These list all connected clients, and the last 10,000 that have left: ${TRAFFIC_SORTS_TEXT}`,
    topic:
      'only clients that have sent to this topic or MQTT filter. `traffic.in` then has only those messages, and `sort` is `in` by default',
    queue: 'the same for a queue and the topics that it collects',
    all: '`yes`: include clients whose sessions end with their connections',
    slowFailover: '`yes`: only connected clients that would notice a power cut late',
  },
  responseSchema: z.object({
    isServing: z.boolean(),
    clients: listOf(clientRow),
    next: z.string().nullable().describe('Value of `after` for the next page; null on the last page.'),
    counts: z
      .object({ connected: z.number(), away: z.number() })
      .describe('Totals of all clients, regardless of the query.'),
    matches: z
      .number()
      .optional()
      .describe('Number of clients on all pages, if they are searched or sorted.'),
    isPartial: z
      .boolean()
      .optional()
      .describe('True if the search stopped early: these are the first matches.'),
    details: details.optional(),
    waits: waitSummary.optional().describe('With `slowFailover`: as in `GET /client-waits`.'),
  }),
  handle: async (server, _, { query }) => {
    const { broker, connections } = server;
    const after = query.get('after');
    const unusedForMs = Number(query.get('unusedForMs') ?? 0);
    const [search, all] = [query.get('search') ?? '', query.get('all') === 'yes'];
    const slowFailover = query.get('slowFailover');
    const isSlowOnly = slowFailover === 'yes';
    const filters = filtersOf(server, query.get('topic'), query.get('queue'));
    const usualSort = filters !== null ? 'in' : search === '' && !all && !isSlowOnly ? null : 'name';
    const sortName = query.get('sort') ?? usualSort;
    const sort = isClientSort(sortName) ? sortName : null;
    const cursor = sort === null ? /^\d+\.\d+$/ : /^-?\d+\./;
    const protocol = query.get('protocol');
    const isFlag =
      (slowFailover === null || isSlowOnly) &&
      (protocol === null || JMS_PROTOCOLS.some((name) => name === protocol));
    if (!(unusedForMs >= 0) || sort !== sortName || !isFlag || (after !== null && !cursor.test(after)))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('a valid query for clients'));
    const { clients: connected, detachedSessions } = connections.stats();
    const away = detachedSessions + countAwayAmqpClients(server);
    const common = { isServing: serves(server.pair.state), counts: { connected, away } };
    const waitOfEach = await server.clientWaits.ofEach();
    const waitOf = (client: ListedClient): ClientWait | null => waitOfEach(connectionOf(server, client));
    const caveat = server.pair.peerState === 'PASSIVE' ? '' : ' (no standby is ready now)';
    const row = (session: ListedClient): Row => {
      const wait = waitOf(session);
      return {
        ...clientRowOf(server, session),
        ...(common.isServing && { traffic: trafficOf(server, session, filters) }),
        ...(wait && { powerCut: { ...wait, text: waitText(wait) + caveat } }),
      };
    };
    const clientId = query.get('clientId');
    if (clientId !== null) {
      const found = findClient(server, { clientId, protocol: protocol === null ? undefined : 'amqp' }, !all);
      const clients = found === null ? [] : [row(found)];
      const sentTo = found === null ? {} : { sentTo: busiestTopicsOf(server, found) };
      return {
        ...common,
        clients,
        next: null,
        details: { ...detailsOf(server, clientId, found), ...sentTo },
      };
    }
    if (sort === null)
      return { ...common, ...(await pageOf(row, unusedSessions(server, unusedForMs, after))) };
    // The summary comes first, because it reads the addresses without the time limit of a search.
    const waits = isSlowOnly ? { waits: await server.clientWaits.summary() } : {};
    const { found, ...more } = await searchClients(server, {
      sessions: isSlowOnly
        ? withAmqpClients(server, connections.connectedSessions(), 'connected')
        : isTrafficSort(sort)
          ? countedClients(server)
          : all
            ? withAmqpClients(server, connections.sessions(), 'either')
            : withAmqpClients(server, broker.sessions(), 'durable'),
      isWanted: (session) =>
        isUnused(server, session, unusedForMs) &&
        (!isSlowOnly || waitOf(session)?.isSlow === true) &&
        (filters === null || trafficOf(server, session, filters).in.messages > 0),
      ...{ search, sort, filters, after },
      // One more than fits on a page, to find out whether there is another page.
      countMax: CLIENTS_MAX + 1,
    });
    return { ...common, ...more, ...waits, ...(await pageOf(row, found)) };
  },
});

function filtersOf({ broker }: Server, topic: string | null, queue: string | null): readonly string[] | null {
  if (queue !== null) return [queueAddress(queue), ...(broker.queues.get(queue)?.settings.filters ?? [])];
  return topic === null ? null : [topic];
}

/** Without `protocol`, an MQTT client comes before an AMQP client with the same ID. */
function findClient(
  server: Server,
  { clientId, protocol }: NamedClient,
  isDurableOnly: boolean,
): Session | ListedAmqpClient | null {
  const found =
    (protocol === undefined ? findMqttClient(server, clientId) : null) ?? findAmqpClient(server, clientId);
  return isDurableOnly && found?.isDurable === false ? null : found;
}

/** `cursor`: identifies the page that starts after this session. */
type PagedSession = Readonly<{ session: ListedClient; cursor: string }>;

async function pageOf(
  row: (session: ListedClient) => Row,
  found: AsyncIterable<PagedSession> | Iterable<PagedSession>,
): Promise<{ clients: Row[]; next: string | null }> {
  const clients: Row[] = [];
  let [bytes, last] = [0, ''];
  for await (const { session, cursor } of found) {
    if (clients.length === CLIENTS_MAX || bytes > NAMES_BYTES_MAX) return { clients, next: last };
    clients.push(row(session));
    bytes += session.clientId.length;
    last = cursor;
  }
  return { clients, next: null };
}

function detailsOf(
  server: Server,
  clientId: string,
  session: Session | ListedAmqpClient | null,
): z.infer<typeof details> {
  const { connections } = server;
  const connection = (session && connectionOf(server, session))?.info ?? null;
  const amqpLeft = connections.lastDisconnectOf(clientId, 'jms');
  if (session !== null && 'amqp' in session)
    return { filters: [], connection, left: amqpLeft, amqp: amqpDetailsOf(server, session.amqp) };
  const filters: { filter: string; qos: number }[] = [];
  let bytes = 0;
  for (const [filter, { qos }] of session?.subscriptions ?? []) {
    if (filters.length === CLIENTS_MAX || bytes > NAMES_BYTES_MAX) break;
    if (filter !== LOSS_MARK.filter) filters.push({ filter, qos });
    bytes += filter.length;
  }
  const left = connections.lastDisconnectOf(clientId) ?? (session === null ? amqpLeft : null);
  return {
    filters,
    connection,
    left,
    ...(session && { flow: sessionFlowOf(session, connections.knownPairTime() ?? server.clock.wall()) }),
  };
}

function busiestTopicsOf(server: Server, client: ListedClient): z.infer<typeof details>['sentTo'] {
  const busiest: (z.infer<typeof flowSchema> & { topic: string })[] = [];
  const now = server.connections.now();
  for (const sent of countersOf(server, client)?.addresses.all() ?? [])
    addToTopN(busiest, { topic: sent.address, ...sent.meter.read(now) }, isBusier, TOPICS_MAX);
  return busiest;
}

const namedClient = z.object({
  clientId: z.string(),
  protocol: z
    .enum(JMS_PROTOCOLS)
    .optional()
    .describe('The AMQP, OpenWire or STOMP client, even if an MQTT client has the same ID.'),
});
type NamedClient = z.infer<typeof namedClient>;

const requestSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('end'), ...namedClient.shape }),
  z.strictObject({ type: z.literal('unsubscribe'), clientId: z.string(), name: z.string() }),
  z.strictObject({ type: z.literal('disconnect'), ...namedClient.shape }),
  z.strictObject({ type: z.literal('purge'), unusedForMs: z.number().min(1), isTrial: z.boolean() }),
]);
const ended = resultSchema({ sessions: z.number(), messages: z.number() });
type Ended = Promise<z.infer<typeof ended>>;

export const clientCommandEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Ends sessions and deletes their queued messages, deletes one durable subscription of an AMQP client, or disconnects a client and keeps its session.',
  requestSchema,
  expectedBody: 'a command for clients',
  bodyBytesMax: () => CLIENT_BYTES_MAX,
  responseSchema: ended,
  needsActive: () => true,
  event: (body) => {
    // A trial changes nothing.
    if (body.type === 'purge')
      return body.isTrial ? null : { order: 'clients', why: `purge unused for ${body.unusedForMs} ms` };
    const name = body.type === 'unsubscribe' ? ` from ${truncateId(body.name)}` : '';
    return { order: 'clients', why: `${body.type} ${truncateId(body.clientId)}${name}` };
  },
  removed: ({ messages }) => (messages === 0 ? null : countWithNoun(messages, 'message')),
  handle: (server, body, { principal }) => {
    if (body.type === 'purge') return purge(server, body, principal.name);
    if (body.type === 'unsubscribe') return unsubscribe(server, body);
    return body.type === 'end' ? end(server, body, principal.name) : disconnect(server, body);
  },
});

function disconnect({ connections, amqp, log }: Server, { clientId, protocol }: NamedClient): Awaited<Ended> {
  const mqtt = protocol === undefined ? connections.connectionOf(clientId) : null;
  const all = mqtt === null ? amqp.clientsOf(clientId).map(({ connection }) => connection) : [mqtt];
  if (all.length === 0)
    return refusedResult(
      'LS_CLIENT_AWAY',
      clientApiErrors.LS_CLIENT_AWAY(JSON.stringify(truncateId(clientId))),
    );
  const who = describeClient(all[0]?.identity?.user ?? null, clientId);
  for (const connection of all) connection.close({ type: 'disconnected' });
  log.write({ level: 'info', text: `An operator has disconnected ${who}` });
  return { kind: 'done', sessions: 0, messages: 0 };
}

async function end(server: Server, named: NamedClient, operator: string): Ended {
  const { clientId } = named;
  const session = findClient(server, named, true);
  if (session === null)
    return refusedResult(
      'LS_CLIENT_UNKNOWN',
      clientApiErrors.LS_CLIENT_UNKNOWN(JSON.stringify(truncateId(clientId))),
    );
  const prepared = refuseIfPrepared(server.broker, 'amqp' in session ? session.amqp.durables : []);
  if (prepared !== null) return prepared;
  const messages = new DeletedMessages(server.broker).add(session);
  if (!(await endAndCommit(server, [session], operator))) return unconfirmedResult();
  server.log.write({
    level: 'info',
    text: `An operator has ended the session of ${describeClient(session.user, clientId)}`,
  });
  return { kind: 'done', sessions: 1, messages };
}

async function unsubscribe(
  server: Server,
  { clientId, name }: Readonly<{ clientId: string; name: string }>,
): Ended {
  const client = findAmqpClient(server, clientId);
  const durable = client?.amqp.durables.find(({ terms }) => terms?.subscription?.name === name);
  const quotedName = JSON.stringify(truncateId(name));
  if (client === null || durable === undefined)
    return refusedResult(
      'LS_CLIENT_NO_SUBSCRIPTION',
      clientApiErrors.LS_CLIENT_NO_SUBSCRIPTION(JSON.stringify(truncateId(clientId)), quotedName),
    );
  const prepared = refuseIfPrepared(server.broker, [durable]);
  if (prepared !== null) return prepared;
  const messages = durable.queue.length;
  if ((await withCommitTimeout(server, removeDurable(server, durable))) === 'unconfirmed')
    return unconfirmedResult();
  const who = describeClient(client.user, clientId);
  server.log.write({
    level: 'info',
    text: `An operator has deleted the durable subscription ${quotedName} of ${who}`,
  });
  return { kind: 'done', sessions: 0, messages };
}

const removeDurable = ({ destinations }: Server, { name }: DeclaredQueueView): Promise<void> =>
  new Promise((done) => destinations.remove(name, done));

async function purge(
  server: Server,
  { unusedForMs, isTrial }: Extract<z.infer<typeof requestSchema>, { type: 'purge' }>,
  operator: string,
): Ended {
  const { connections, log } = server;
  let [sessions, messages, queues] = [0, 0, 0];
  let found: ListedClient[] = [];
  const deleted = new DeletedMessages(server.broker);
  const endFound = async (): Promise<boolean> => {
    // A client may have reconnected in the meantime.
    const away = found.filter(({ clientId, amqp }) =>
      amqp === undefined
        ? connections.connectionOf(clientId) === null
        : (findAmqpClient(server, clientId)?.detachedAt ?? null) !== null &&
          refuseIfPrepared(server.broker, amqp.durables) === null,
    );
    [found, queues] = [[], 0];
    sessions += away.length;
    messages += away.reduce((sum, client) => sum + deleted.add(client), 0);
    return isTrial || away.length === 0 || endAndCommit(server, away, operator);
  };
  for await (const { session } of unusedSessions(server, unusedForMs, null)) {
    found.push(session);
    queues += session.amqp?.durables.length ?? 1;
    if (queues >= END_BATCH && !(await endFound())) return unconfirmedResult();
  }
  if (!(await endFound())) return unconfirmedResult();
  if (!isTrial && sessions > 0)
    log.write({
      level: 'info',
      text: `An operator has ended ${pluralText(sessions, 'unused session')} with ${pluralText(messages, 'queued message')}`,
    });
  return { kind: 'done', sessions, messages };
}

/**
 * Finds unused sessions, even if others start and end in the meantime. `after`: result of `cursorOf` for the last
 * session on the previous page.
 */
async function* unusedSessions(
  server: Server,
  ms: number,
  after: string | null,
): AsyncGenerator<PagedSession> {
  const { clock } = server;
  let scanned = 0;
  const [seq = 0, index = 0] = (after ?? '').split('.').map(Number);
  for (const session of durableClients(server, after === null ? null : { seq, index })) {
    scanned += 1;
    if (scanned % SCAN_BATCH === 0) await turnsOf(clock).spend(SCAN_BATCH);
    if (isUnused(server, session, ms)) yield { session, cursor: cursorOf(session) };
  }
}

const isUnused = ({ connections }: Server, { detachedAt }: ListedClient, ms: number): boolean =>
  ms === 0 || (detachedAt !== null && connections.now() - detachedAt >= ms);

async function endAndCommit(
  server: Server,
  clients: readonly ListedClient[],
  operator: string,
): Promise<boolean> {
  const clientIds = clients.filter(({ amqp }) => amqp === undefined).map(({ clientId }) => clientId);
  const work = [new Promise<void>((done) => server.connections.endSessions(clientIds, done, operator))];
  for (const { amqp } of clients)
    for (const { connection } of amqp?.clients ?? []) connection.close({ type: 'sessionEnded' });
  const durables = clients.flatMap(({ amqp }) => amqp?.durables ?? []);
  let skipped = 0;
  await turnsOf(server.clock).each(durables, (durable) => {
    if (skipped === 0 && server.connections.isOpen) work.push(removeDurable(server, durable));
    else skipped += 1;
  });
  return skipped === 0 && (await withCommitTimeout(server, Promise.all(work))) !== 'unconfirmed';
}

export function clientRowOf(
  { connections, awayTimes }: Pick<ServerContext, 'connections' | 'awayTimes'>,
  client: ListedClient,
): Row {
  const { clientId, user, detachedAt, expiresAt, subscriptions, queue, isDurable, amqp } = client;
  const connection = connectionOf({ connections }, client);
  return {
    clientId,
    ...(amqp === undefined
      ? {}
      : { protocol: JMS_PROTOCOLS.find((name) => name === connection?.listener.protocol) ?? 'amqp' }),
    user: user ?? connection?.identity?.user ?? null,
    address: connection?.remote ?? null,
    unusedSince: detachedAt,
    ...(awayTimes.isUnknown(detachedAt) ? { hasLeftEarlier: true } : {}),
    endsAt: expiresAt,
    subscriptions: subscriptions.size - Number(hasLossMark(client)),
    queuedMessages: queue.length,
    queuedBytes: queue.bytes,
    isDurable,
  };
}

/** Identifies the operation that started the session. Sessions are in the order of these operations. */
const cursorOf = ({ opId }: ListedClient): string => `${opId?.seq ?? 0}.${opId?.index ?? 0}`;
