/** Lists the consumers and producers of one queue. */
import * as z from 'zod';
import { listOf, timestamp } from '../../admin/index.ts';
import { addToTopN, PROTOCOL_NAMES, type SlicedWork } from '../../base/index.ts';
import { topicMatches, type Queue } from '../../core/broker/index.ts';
import type { ClientTraffic, Connection } from '../../runtime/connections/index.ts';
import type { ServerContext } from '../context.ts';
import { consumerViewOf } from '../queues/queue-flow.ts';

const [CLIENTS_MAX, TEXT_MAX] = [100, 1_000] as const;

const client = {
  clientId: z.string(),
  protocol: z.enum(PROTOCOL_NAMES),
  user: z.string().nullable(),
  address: z.string().nullable(),
};

const consumerSchema = z.object({
  ...client,
  forward: z.string().optional().describe('Its name, if it is a forward. `protocol` then has no meaning.'),
  selector: z.string().nullable(),
  isBrowser: z.boolean(),
  unacknowledged: z.number(),
  acknowledged: z.number(),
  lastAcknowledgedAt: timestamp.nullable(),
});

const producerSchema = z.object({
  ...client,
  sent: z.number(),
  lastSentAt: timestamp.nullable(),
  waitingSince: timestamp.optional().describe('Since when it has been waiting for space, by the wall clock.'),
});

export const queueClientsSchema = z.object({
  consumerCount: z.number().describe('Includes browsers.'),
  consumers: listOf(consumerSchema).describe(`The ${CLIENTS_MAX} with the most unacknowledged messages.`),
  producerCount: z
    .number()
    .describe('Connections that have a link to the queue, or have sent to it or to one of its topics.'),
  producers: listOf(producerSchema).describe(
    `The ${CLIENTS_MAX} that wait for space, or have sent the most.`,
  ),
});

type Clients = z.infer<typeof queueClientsSchema>;
type Server = Pick<ServerContext, 'connections' | 'amqp' | 'queueMeter'>;

export function* queueClientsOf(server: Server, queue: Queue): SlicedWork<Clients> {
  return { ...(yield* consumersOf(server, queue)), ...(yield* producersOf(server, queue)) };
}

function* consumersOf(
  { connections, queueMeter }: Server,
  queue: Queue,
): SlicedWork<Pick<Clients, 'consumers' | 'consumerCount'>> {
  const consumers: z.infer<typeof consumerSchema>[] = [];
  let consumerCount = 0;
  for (const [member] of queue.members) {
    yield;
    const view = consumerViewOf(queue, member, connections, queueMeter.now());
    if (view === null) continue;
    const { user, address, isBrowser, unacknowledged, acknowledged, lastAcknowledgedAt } = view;
    const row = {
      clientId: view.clientId.slice(0, TEXT_MAX),
      protocol: member.consumer?.client === undefined ? 'mqtt' : (member.consumer.client.protocol ?? 'amqp'),
      selector: (view.selector ?? queue.declared?.terms?.selector)?.slice(0, TEXT_MAX) ?? null,
      ...(view.forward && { forward: view.forward.name }),
      ...{ user, address, isBrowser, unacknowledged, acknowledged, lastAcknowledgedAt },
    } as const;
    consumerCount += 1;
    addToTopN(consumers, row, (a, b) => a.unacknowledged > b.unacknowledged, CLIENTS_MAX);
  }
  return { consumerCount, consumers };
}

function* producersOf(
  { connections, amqp, queueMeter }: Server,
  { names, declared }: Queue,
): SlicedWork<Pick<Clients, 'producers' | 'producerCount'>> {
  const filters = [names.filter, ...(declared?.settings.filters ?? [])];
  const linked = new Set<Connection>();
  for (const one of amqp.clients()) {
    const links = one.links();
    if (links.some(({ role, queue }) => role === 'producer' && queue === declared?.name))
      linked.add(one.connection);
    yield 1 + links.length;
  }
  const producers: z.infer<typeof producerSchema>[] = [];
  const isOwn = (address: string): boolean => filters.some((filter) => topicMatches(filter, address));
  const waiting = new Map(
    connections.spaceGate.lasting
      .filter(({ address }) => isOwn(address))
      .map(({ clientId, since }) => [clientId, since]),
  );
  let producerCount = 0;
  /** Of the connections that share a client ID, the first shows what they have sent. */
  const counted = new Set<ClientTraffic>();
  for (const connection of connections.connected()) {
    const { traffic } = connection;
    const all = counted.has(traffic) ? [] : [...traffic.addresses.all()];
    if (traffic.connections > 1) counted.add(traffic);
    const own = all.filter(({ address }) => isOwn(address));
    const waitingSince = waiting.get(connection.clientId ?? '');
    yield 1 + all.length * filters.length;
    if (own.length === 0 && !linked.has(connection) && waitingSince === undefined) continue;
    const row = {
      clientId: connection.clientId?.slice(0, TEXT_MAX) ?? '',
      protocol: connection.listener.protocol,
      user: connection.identity?.user ?? null,
      address: connection.remote,
      sent: own.reduce((sum, sent) => sum + sent.meter.read(queueMeter.now()).messages, 0),
      lastSentAt: own.length === 0 ? null : own.reduce((last, { lastAt }) => Math.max(last, lastAt), 0),
      ...(waitingSince !== undefined && { waitingSince }),
    } as const;
    producerCount += 1;
    addToTopN(producers, row, (a, b) => weightOf(a) > weightOf(b), CLIENTS_MAX);
  }
  return { producerCount, producers };
}

const weightOf = ({ sent, waitingSince }: z.infer<typeof producerSchema>): number =>
  waitingSince === undefined ? sent : Infinity;
