/**
 * The clients that operators can list: MQTT sessions, and AMQP clients in the same form. An AMQP client consists of all
 * connections and durable subscriptions with one client ID.
 */
import { addFlows, NO_FLOW, type Traffic } from '../../base/index.ts';
import {
  NEVER_EXPIRES,
  topicMatches,
  type DeclaredQueueView,
  type OpId,
  type Session,
} from '../../core/broker/index.ts';
import {
  readTraffic,
  type ClientTraffic,
  type JmsClient,
  type Connection,
} from '../../runtime/connections/index.ts';
import { subscriberOf } from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';

export type ListedClient = Pick<
  Session,
  'clientId' | 'user' | 'detachedAt' | 'expiresAt' | 'isDurable' | 'opId'
> &
  Readonly<{
    queue: Readonly<{ length: number; bytes: number }>;
    subscriptions: Readonly<{ size: number; has?: (filter: string) => boolean }>;
    /** Absent for MQTT. */
    amqp?: AmqpParts;
  }>;

/** `durables`: the queues of its durable subscriptions, oldest first. */
export type AmqpParts = Readonly<{ clients: readonly JmsClient[]; durables: readonly DeclaredQueueView[] }>;

export type ListedAmqpClient = ListedClient & Readonly<{ amqp: AmqpParts }>;

export type ListingDeps = Pick<ServerContext, 'broker' | 'connections' | 'amqp' | 'destinations' | 'profile'>;

/** Returns null if the client is not connected. Of several connections, returns the oldest. */
export const connectionOf = (
  { connections }: Pick<ListingDeps, 'connections'>,
  client: ListedClient,
): Connection | null =>
  client.amqp === undefined
    ? connections.connectionOf(client.clientId)
    : (client.amqp.clients[0]?.connection ?? null);

/** Returns null if the client has not been connected lately. */
export const countersOf = (
  { connections }: Pick<ListingDeps, 'connections'>,
  { clientId, amqp }: Pick<ListedClient, 'clientId' | 'amqp'>,
): ClientTraffic | null => connections.trafficTable.of(amqp === undefined ? 'mqtt' : 'jms', clientId);

/** With `filters`, `in` has only the messages whose topics match one of them. */
export function trafficOf(
  server: Pick<ListingDeps, 'connections'>,
  client: ListedClient,
  filters: readonly string[] | null = null,
): Traffic {
  const [counters, now] = [countersOf(server, client), server.connections.now()];
  if (counters === null) return { in: NO_FLOW, out: NO_FLOW };
  const traffic = readTraffic(counters, now);
  if (filters === null) return traffic;
  let sum = NO_FLOW;
  for (const sent of counters.addresses.all())
    if (filters.some((filter) => topicMatches(filter, sent.address)))
      sum = addFlows(sum, sent.meter.read(now));
  return { in: sum, out: traffic.out };
}

/** Returns null if it has neither a connection nor a durable session. */
export const findMqttClient = ({ broker, connections }: ListingDeps, clientId: string): Session | null =>
  broker.sessionOf(clientId) ?? connections.connectionOf(clientId)?.session ?? null;

/** Returns the clients whose traffic is known: those that are connected, and the last ones that have left. */
export function* countedClients(server: ListingDeps): Iterable<ListedClient> {
  const { trafficTable } = server.connections;
  for (const counters of trafficTable.clients()) {
    const { layer, clientId, user } = counters;
    yield (
      (layer === 'mqtt' ? findMqttClient : findAmqpClient)(server, clientId) ?? {
        clientId,
        user: user.name,
        detachedAt: trafficTable.leftAt(counters),
        expiresAt: null,
        isDurable: false,
        opId: null,
        queue: { length: 0, bytes: 0 },
        subscriptions: { size: 0 },
        ...(layer === 'jms' && { amqp: { clients: [], durables: [] } }),
      }
    );
  }
}

/** Returns null if it has neither a connection nor a durable subscription. */
export function findAmqpClient(server: ListingDeps, clientId: string): ListedAmqpClient | null {
  const parts = {
    clients: server.amqp.clientsOf(clientId),
    durables: durablesByOwner(server).get(clientId) ?? [],
  };
  return parts.clients.length + parts.durables.length === 0 ? null : listed(server, clientId, parts);
}

/** Returns the MQTT sessions, and then the AMQP clients that are `connected`, have `durable` subscriptions, or `either`. */
export function* withAmqpClients(
  server: ListingDeps,
  sessions: Iterable<Session>,
  which: 'connected' | 'durable' | 'either',
): Iterable<ListedClient> {
  yield* sessions;
  const clientIds = new Set(which === 'connected' ? [] : durablesByOwner(server).keys());
  if (which !== 'durable') for (const { containerId } of server.amqp.clients()) clientIds.add(containerId);
  for (const clientId of clientIds) {
    const client = findAmqpClient(server, clientId);
    if (client !== null) yield client;
  }
}

/** Returns the durable sessions and the AMQP clients with durable subscriptions that began after `after`, oldest first. */
export function* durableClients(server: ListingDeps, after: OpId | null): Iterable<ListedClient> {
  const { broker } = server;
  const owners = [...durablesByOwner(server)].filter(
    ([, [oldest]]) => after === null || compare(oldest?.opId ?? null, after) > 0,
  );
  let next = 0;
  function* ownersBefore(session: Session | null): Iterable<ListedClient> {
    for (let owner = owners[next]; owner !== undefined; owner = owners[(next += 1)]) {
      const [clientId, [oldest]] = owner;
      if (session !== null && compare(oldest?.opId ?? null, session.opId) > 0) return;
      const client = findAmqpClient(server, clientId);
      if (client?.isDurable === true) yield client;
    }
  }
  for (const session of after === null ? broker.sessions() : broker.sessionsAfter(after)) {
    if (next < owners.length) yield* ownersBefore(session);
    yield session;
  }
  yield* ownersBefore(null);
}

/** Returns the number of AMQP clients that have durable subscriptions and are not connected. */
export const countAwayAmqpClients = (server: ListingDeps): number =>
  [...durablesByOwner(server).keys()].filter((clientId) => server.amqp.clientsOf(clientId).length === 0)
    .length;

/** Returns the pair time (ms) since which a durable subscription has had no consumer; null while it has one. */
export const unusedSinceOf = (
  { broker, destinations }: ListingDeps,
  durable: DeclaredQueueView,
): number | null =>
  broker.queues.readersOf(durable.name).length > 0 ? null : destinations.lastUseOf(durable);

function listed(server: ListingDeps, clientId: string, amqp: AmqpParts): ListedAmqpClient {
  const { clients, durables } = amqp;
  const sum = (of: (durable: DeclaredQueueView) => number): number =>
    durables.reduce((all, one) => all + of(one), 0);
  const lastUse = durables.reduce(
    (latest, one) => Math.max(latest, unusedSinceOf(server, one) ?? Infinity),
    0,
  );
  const detachedAt = clients.length > 0 || lastUse === Infinity ? null : lastUse;
  const { sessionExpiryMax } = server.profile.mqtt;
  const names = new Set(durables.map(({ name }) => name));
  const others = clients
    .flatMap((client) => client.links())
    .filter(({ role, queue }) => role === 'consumer' && !names.has(queue ?? ''));
  return {
    clientId,
    user: durables[0]?.terms?.owner?.user ?? null,
    detachedAt,
    expiresAt:
      detachedAt === null || sessionExpiryMax === NEVER_EXPIRES ? null : detachedAt + sessionExpiryMax * 1000,
    isDurable: durables.length > 0,
    opId: durables[0]?.opId ?? null,
    queue: { length: sum(({ queue }) => queue.length), bytes: sum(({ queue }) => queue.bytes) },
    subscriptions: { size: durables.length + others.length },
    amqp,
  };
}

type DurablesByOwner = ReadonlyMap<string, readonly DeclaredQueueView[]>;

/** By the broker's list of queues, which it replaces after each change. */
const grouped = new WeakMap<object, DurablesByOwner>();

/** The owner of the oldest subscription comes first. */
function durablesByOwner({ broker }: ListingDeps): DurablesByOwner {
  const queues = broker.queues.all();
  const known = grouped.get(queues);
  if (known !== undefined) return known;
  const byOwner = new Map<string, DeclaredQueueView[]>();
  for (const durable of queues
    .filter(({ origin }) => origin === 'subscription')
    .sort((a, b) => compare(a.opId, b.opId))) {
    const owner = subscriberOf(durable);
    if (byOwner.get(owner)?.push(durable) === undefined) byOwner.set(owner, [durable]);
  }
  grouped.set(queues, byOwner);
  return byOwner;
}

const compare = (a: OpId | null, b: OpId | null): number =>
  (a?.seq ?? 0) - (b?.seq ?? 0) || (a?.index ?? 0) - (b?.index ?? 0);
