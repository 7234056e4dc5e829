/**
 * Lists and ends sessions, and disconnects clients. There may be a million sessions, so a server handles only some in
 * each turn of its event loop, and answers with one page.
 */
import * as z from 'zod';
import { pluralText } from '../../base/index.ts';
import {
  AdminError,
  adminErrors,
  CLIENT_BYTES_MAX,
  listOf,
  resultSchema,
  timestamp,
} from '../../admin/index.ts';
import type { Session } from '../../core/broker/index.ts';
import { waitText, type ClientWait } from '../../core/doctor/index.ts';
import { serves } from '../../core/pair/index.ts';
import { describeClient } from '../../runtime/access/index.ts';
import { searchClients, CLIENT_SORTS } from '../clients/client-search.ts';
import { withCommitTimeout, unconfirmedResult } from '../commit-timeout.ts';
import { clientApiErrors } from '../errors.ts';
import type { ServerContext } from '../context.ts';
import { powerCutWait, waitSummary } from './client-waits.ts';
import { endpoint, refusedResult } from './admin-endpoint.ts';

/** Maximum number of sessions in one answer, and of filters for one session. */
const CLIENTS_MAX = 100;
/** Number of sessions to check in one turn, and to end in one turn. Ending a session is a separate operation. */
const [SCAN_SLICE, END_BATCH] = [5_000, 200] as const;
/** Limits the names in one answer, because each client ID or filter can have 64 KiB. */
const NAMES_BYTES_MAX = 256 * 1024;
const CLIENT_SHOWN_MAX = 200;
/** Cuts a long name, which would push other events out of the log. */
const truncateId = (clientId: string): string => clientId.slice(0, CLIENT_SHOWN_MAX);

type Server = Pick<ServerContext, 'broker' | 'connections' | 'clock' | 'log'>;

export const clientRow = z.object({
  clientId: z.string(),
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
  isDurable: z
    .boolean()
    .optional()
    .describe(
      'The session outlives its connection. Absent in older releases, which list only such sessions.',
    ),
  powerCut: powerCutWait
    .optional()
    .describe(
      "The wait if the active server's machine lost power. Only for connected clients in `GET /clients`; absent in older releases.",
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
      keepAliveSeconds: z.number().describe('0: no keep-alive.'),
    })
    .nullable(),
  left: z
    .object({ at: timestamp, why: z.string() })
    .nullable()
    .describe(
      'When and why the client last disconnected. The active server remembers this for the last 10,000 clients.',
    ),
});

export const clientsEndpoint = endpoint({
  role: 'look',
  meaning:
    'Lists clients with sessions that outlive their connections, 100 at a time. With `all`, lists every client.',
  query: {
    after: '`next` of the previous page',
    unusedForMs: 'only sessions that were not used for this long',
    clientId: 'only this client, with `details`',
    search: 'only clients with this text in their client ID, user or address; ignores case',
    sort: '`longest`: most queued messages first. `away`: longest disconnected first. `name`: by client ID; default with `search` or `all`. Otherwise, the oldest session comes first',
    all: '`yes`: include clients whose sessions end with their connections',
    slowFailover:
      '`yes`: only connected clients that would notice a power cut late. An older release ignores this, and its answer has no `waits`',
  },
  responseSchema: z.object({
    isServing: z.boolean(),
    clients: listOf(clientRow),
    next: z.string().nullable().describe('Value of `after` for the next page; null on the last page.'),
    counts: z
      .object({ connected: z.number(), away: z.number() })
      .optional()
      .describe('Totals of all clients, regardless of the query. Absent in older releases.'),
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
    const sortName = query.get('sort') ?? (search === '' && !all && !isSlowOnly ? null : 'name');
    const sort = CLIENT_SORTS.find((each) => each === sortName) ?? null;
    const cursor = sort === null ? /^\d+\.\d+$/ : /^-?\d+\./;
    const isFlag = slowFailover === null || isSlowOnly;
    if (!(unusedForMs >= 0) || sort !== sortName || !isFlag || (after !== null && !cursor.test(after)))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('a valid query for clients'));
    const { clients: connected, detachedSessions: away } = connections.stats();
    const common = { isServing: serves(server.pair.state), counts: { connected, away } };
    const waitOfEach = await server.clientWaits.ofEach();
    const waitOf = ({ clientId }: Session): ClientWait | null =>
      waitOfEach(connections.connectionOf(clientId));
    const caveat = server.pair.peerState === 'PASSIVE' ? '' : ' (no standby is ready now)';
    const row = (session: Session): Row => {
      const wait = waitOf(session);
      return {
        ...clientRowOf(server, session),
        ...(wait && { powerCut: { ...wait, text: waitText(wait) + caveat } }),
      };
    };
    const clientId = query.get('clientId');
    if (clientId !== null) {
      const local = all ? (connections.connectionOf(clientId)?.session ?? null) : null;
      const session = broker.sessionOf(clientId) ?? local;
      const clients = session === null ? [] : [row(session)];
      return { ...common, clients, next: null, details: detailsOf(server, clientId, session) };
    }
    if (sort === null)
      return { ...common, ...(await pageOf(row, unusedSessions(server, unusedForMs, after))) };
    // The summary comes first, because it reads the addresses without the time limit of a search.
    const waits = isSlowOnly ? { waits: await server.clientWaits.summary() } : {};
    const { found, ...more } = await searchClients(server, {
      sessions: isSlowOnly
        ? connections.connectedSessions()
        : all
          ? connections.sessions()
          : broker.sessions(),
      isWanted: (session) =>
        isUnused(server, session, unusedForMs) && (!isSlowOnly || waitOf(session)?.isSlow === true),
      ...{ search, sort, after },
      // One more than fits on a page, to find out whether there is another page.
      countMax: CLIENTS_MAX + 1,
    });
    return { ...common, ...more, ...waits, ...(await pageOf(row, found)) };
  },
});

/** `cursor`: identifies the page that starts after this session. */
type PagedSession = Readonly<{ session: Session; cursor: string }>;

async function pageOf(
  row: (session: Session) => Row,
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
  { connections }: Server,
  clientId: string,
  session: Session | null,
): z.infer<typeof details> {
  const filters: { filter: string; qos: number }[] = [];
  let bytes = 0;
  for (const [filter, { qos }] of session?.subscriptions ?? []) {
    if (filters.length === CLIENTS_MAX || bytes > NAMES_BYTES_MAX) break;
    filters.push({ filter, qos });
    bytes += filter.length;
  }
  const connection = connections.connectionOf(clientId)?.info ?? null;
  return { filters, connection, left: connections.lastDisconnectOf(clientId) };
}

const requestSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('end'), clientId: z.string() }),
  z.strictObject({ type: z.literal('disconnect'), clientId: z.string() }),
  z.strictObject({ type: z.literal('purge'), unusedForMs: z.number().min(1), isTrial: z.boolean() }),
]);
const ended = resultSchema({ sessions: z.number(), messages: z.number() });
type Ended = Promise<z.infer<typeof ended>>;

export const clientCommandEndpoint = endpoint({
  role: 'decide',
  meaning: 'Ends sessions and deletes their queued messages, or disconnects a client and keeps its session.',
  requestSchema,
  expectedBody: 'a command for clients',
  bodyBytesMax: () => CLIENT_BYTES_MAX,
  responseSchema: ended,
  needsActive: () => true,
  event: (body) => {
    // A trial changes nothing.
    if (body.type === 'purge')
      return body.isTrial ? null : { order: 'clients', why: `purge unused for ${body.unusedForMs} ms` };
    return { order: 'clients', why: `${body.type} ${truncateId(body.clientId)}` };
  },
  handle: (server, body) => {
    if (body.type === 'purge') return purge(server, body);
    return body.type === 'end' ? end(server, body.clientId) : disconnect(server, body.clientId);
  },
});

function disconnect({ connections, log }: Server, clientId: string): Awaited<Ended> {
  const connection = connections.connectionOf(clientId);
  if (connection === null)
    return refusedResult(
      'LS_CLIENT_AWAY',
      clientApiErrors.LS_CLIENT_AWAY(JSON.stringify(truncateId(clientId))),
    );
  const who = describeClient(connection.identity?.user ?? null, clientId);
  connection.close({ type: 'disconnected' });
  log.write({ level: 'info', text: `An operator has disconnected ${who}` });
  return { kind: 'done', sessions: 0, messages: 0 };
}

async function end(server: Server, clientId: string): Ended {
  const session = server.broker.sessionOf(clientId);
  if (session === null)
    return refusedResult(
      'LS_CLIENT_UNKNOWN',
      clientApiErrors.LS_CLIENT_UNKNOWN(JSON.stringify(truncateId(clientId))),
    );
  const messages = session.queue.length;
  if (!(await endAndCommit(server, [clientId]))) return unconfirmedResult();
  server.log.write({
    level: 'info',
    text: `An operator has ended the session of ${describeClient(session.user, clientId)}`,
  });
  return { kind: 'done', sessions: 1, messages };
}

async function purge(
  server: Server,
  { unusedForMs, isTrial }: Extract<z.infer<typeof requestSchema>, { type: 'purge' }>,
): Ended {
  const { connections, log } = server;
  let [sessions, messages] = [0, 0];
  let found: Session[] = [];
  const endFound = async (): Promise<boolean> => {
    // A client may have reconnected in the meantime.
    const away = found.filter(({ clientId }) => connections.connectionOf(clientId) === null);
    found = [];
    sessions += away.length;
    messages += away.reduce((sum, { queue }) => sum + queue.length, 0);
    const clientIds = away.map(({ clientId }) => clientId);
    return isTrial || away.length === 0 || endAndCommit(server, clientIds);
  };
  for await (const { session } of unusedSessions(server, unusedForMs, null)) {
    found.push(session);
    if (found.length === END_BATCH && !(await endFound())) return unconfirmedResult();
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
  const { broker, clock } = server;
  let scanned = 0;
  const [seq = 0, index = 0] = (after ?? '').split('.').map(Number);
  for (const session of after === null ? broker.sessions() : broker.sessionsAfter({ seq, index })) {
    scanned += 1;
    if (scanned % SCAN_SLICE === 0) await new Promise<void>((resolve) => clock.after(0, resolve));
    if (isUnused(server, session, ms)) yield { session, cursor: cursorOf(session) };
  }
}

const isUnused = ({ connections }: Server, { detachedAt }: Session, ms: number): boolean =>
  ms === 0 || (detachedAt !== null && connections.now() - detachedAt >= ms);

async function endAndCommit({ clock, connections }: Server, clientIds: readonly string[]): Promise<boolean> {
  const work = new Promise<void>((done) => connections.endSessions(clientIds, done));
  return (await withCommitTimeout(clock, work)) !== 'unconfirmed';
}

export function clientRowOf(
  { connections, awayTimes }: Pick<ServerContext, 'connections' | 'awayTimes'>,
  { clientId, user, detachedAt, expiresAt, subscriptions, queue, isDurable }: Session,
): Row {
  const connection = connections.connectionOf(clientId);
  return {
    clientId,
    user: user ?? connection?.identity?.user ?? null,
    address: connection?.remote ?? null,
    unusedSince: detachedAt,
    ...(awayTimes.isUnknown(detachedAt) ? { hasLeftEarlier: true } : {}),
    endsAt: expiresAt,
    subscriptions: subscriptions.size,
    queuedMessages: queue.length,
    queuedBytes: queue.bytes,
    isDurable,
  };
}

/** Identifies the operation that started the session. Sessions are in the order of these operations. */
const cursorOf = ({ opId }: Session): string => `${opId?.seq ?? 0}.${opId?.index ?? 0}`;
