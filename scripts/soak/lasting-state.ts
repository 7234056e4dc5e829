/**
 * Measures what each kind of lasting state costs on both servers if it arrives one at a time, as it does over months.
 * Other messages and a checkpoint come between any two, so that none can share a buffer with the one before.
 */
import { once } from 'node:events';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import rhea from 'rhea';
import type { ServerName } from '../../src/base/index.ts';
import type { ChaosPair } from '../chaos/chaos-pair.ts';
import { passWithOpenWire, StompClient, type Endpoint } from './clients.ts';
import { ROLES, type Growth, type MemoryInUse } from './levels.ts';

/** The flags with which a server can be measured. */
export const PROBE_FLAGS = ['--expose-gc', '--import', new URL('memory-probe.mjs', import.meta.url).href];

/** These are not measured, because the first of a kind also loads and compiles code. */
const WARM_UP = 20;
/** More than one block of Node's pool of buffers. */
const TRAFFIC = { messages: 20, bytes: 4_000 };

type Roles = Readonly<Record<(typeof ROLES)[number], ServerName>>;
type Site = Readonly<{
  mqtt: (options: IClientOptions) => Promise<MqttClient>;
  publisher: MqttClient;
  amqp: Endpoint;
  openwire: Endpoint;
  stomp: Endpoint;
}>;

const send = ({ stomp }: Site, ...headers: string[]): Promise<void> =>
  StompClient.visit(stomp, (client) => client.ask(['SEND', 'persistent:true', ...headers], 'order'));

/** Each adds one, under this name. */
const KINDS: Readonly<Record<string, (site: Site, name: string) => Promise<unknown>>> = {
  'retained message (MQTT)': ({ publisher }, name) =>
    publisher.publishAsync(`lasting/${name}`, 'shipped', { qos: 1, retain: true }),
  'will, with its connection (MQTT)': ({ mqtt }, name) =>
    mqtt({ clientId: name, will: { topic: `wills/${name}`, payload: 'offline', qos: 1 } }),
  'durable session with a subscription (MQTT)': async ({ mqtt }, name) => {
    const client = await mqtt({ clientId: name, clean: false });
    await client.subscribeAsync(`commands/${name}`, { qos: 1 });
    await client.endAsync();
  },
  'dead letter with annotations (AMQP)': ({ amqp }) => giveUpWithAmqp(amqp, 'lasting.amqp'),
  'dead letter with a cause (OpenWire)': ({ openwire }) =>
    passWithOpenWire(openwire, 'lasting.openwire', 'unknown article'),
  'queue with a message (STOMP)': (site, name) => send(site, `destination:/queue/${name}`),
  'delayed message (STOMP)': (site) =>
    send(site, 'destination:/queue/lasting.delayed', 'AMQ_SCHEDULED_DELAY:86400000'),
  'duplicate ID (STOMP)': (site, name) =>
    send(site, 'destination:/queue/lasting.ids', `_AMQ_DUPL_ID:${name}`),
  'durable subscription (STOMP)': ({ stomp }, name) =>
    StompClient.visit(stomp, (client) =>
      client.ask(['SUBSCRIBE', 'id:1', `destination:/topic/${name}`, `activemq.subscriptionName:${name}`]),
    ),
};

/** Adds `count` of each kind. No other client may be busy. */
export async function measureLastingState(
  stage: ChaosPair,
  roles: Roles,
  count: number,
  onProgress: () => void,
): Promise<Growth[]> {
  const { pair, jmsPorts } = stage;
  const { host } = pair.hosts[roles.active];
  await pair.server(roles.active).line(/Clients connect to/);
  const clients: MqttClient[] = [];
  const mqtt = async (options: IClientOptions): Promise<MqttClient> => {
    const client = await connectAsync(`mqtt://${host}:${pair.ports[roles.active].mqtt}`, {
      reconnectPeriod: 0,
      ...options,
    });
    clients.push(client);
    return client;
  };
  const at = (protocol: keyof typeof jmsPorts): Endpoint => ({
    host,
    port: jmsPorts[protocol][roles.active],
  });
  const publisher = await mqtt({});
  await publisher.subscribeAsync('traffic', { qos: 1 });
  const site = { mqtt, publisher, amqp: at('amqp'), openwire: at('openwire'), stomp: at('stomp') };
  const growths: Growth[] = [];
  for (const [kind, add] of Object.entries(KINDS)) {
    let number = 0;
    const addAndMeasure = async (more: number): Promise<Record<(typeof ROLES)[number], MemoryInUse>> => {
      for (const end = number + more; number < end; number += 1) {
        await add(site, `lasting-${growths.length}-${number}`);
        const payload = Buffer.alloc(TRAFFIC.bytes);
        await Promise.all(
          Array.from({ length: TRAFFIC.messages }, () =>
            publisher.publishAsync('traffic', payload, { qos: 1 }),
          ),
        );
        await Promise.all(ROLES.map((role) => checkpoint(stage, roles[role])));
        onProgress();
      }
      return { active: await memoryOf(stage, roles.active), passive: await memoryOf(stage, roles.passive) };
    };
    growths.push({ kind, count, before: await addAndMeasure(WARM_UP), after: await addAndMeasure(count) });
  }
  await Promise.all(clients.map((client) => client.endAsync()));
  return growths;
}

/** A backup begins with a checkpoint. */
async function checkpoint({ pair }: ChaosPair, name: ServerName): Promise<void> {
  for await (const _ of await pair.client(name).backup());
}

async function memoryOf({ pair }: ChaosPair, name: ServerName): Promise<MemoryInUse> {
  const server = pair.server(name);
  const line = server.line(/^memory in use/, server.lines.length);
  server.kill('SIGUSR2');
  const [heap = NaN, buffers = NaN] = (await line).match(/\d+/g)?.map(Number) ?? [];
  return { heap, buffers };
}

async function giveUpWithAmqp(endpoint: Endpoint, queue: string): Promise<void> {
  const connection = rhea.create_container().connect({ ...endpoint, reconnect: false });
  const receiver = connection.open_receiver({ source: queue, autoaccept: false });
  const sender = connection.open_sender(queue);
  await once(sender, 'sendable');
  sender.send({ durable: true, body: 'order' });
  const next = async () => ((await once(receiver, 'message')) as [rhea.EventContext])[0].delivery;
  (await next())?.modified({ message_annotations: { 'x-opt-cause': 'unknown article' } });
  (await next())?.reject();
  connection.close();
  await once(connection, 'connection_close');
}
