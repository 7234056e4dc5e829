/** Rows for the size of what MQTT sessions and topics store. */
import { expect } from 'vitest';
import {
  amqpBytes,
  bodyOf,
  DURABLE,
  mqttBytes,
  MqttSocket,
  OK,
  publish,
  publishPacket,
  sendAmqp,
} from './clients.ts';
import type { Row } from './life.ts';
import { digests, fitting, PACKET_MAX } from './messages.ts';
import { maxOf } from './options.ts';
import { DONE, type Site } from './site.ts';

export const TOPIC_MAX = maxOf('mqtt.topicSizeMax');
const longest = (start: string, fill = 'x'): string => start.padEnd(TOPIC_MAX, fill);

/** Leaves a durable session behind. */
export async function subscribe(site: Site, clientId: string, ...filters: string[]): Promise<string> {
  const client = await MqttSocket.connect(site, { clientId, ...DURABLE });
  return client.subscribe(...filters).finally(() => client.close());
}

export async function endSession(site: Site, clientId: string): Promise<void> {
  expect(await site.api.post('/clients', { type: 'end', clientId })).toMatchObject({ sessions: 1 });
}

/** Returns the topics and payloads that the session has kept, and ends it. */
export async function drainSession(site: Site, clientId: string, count: number): Promise<string[]> {
  const client = await MqttSocket.connect(site, { clientId, ...DURABLE });
  const messages = await client.receive(count).finally(() => client.close());
  await endSession(site, clientId);
  return digests(messages.flatMap(({ topic, payload }) => [topic, payload]));
}

/** Two sessions and a retained message share the body. */
function topicRow(
  name: string,
  limits: readonly string[],
  topic: string,
  filter: string,
  isLargest = false,
): Row {
  const packetOf = (payload: Buffer): Buffer => publishPacket(topic, payload, { retain: true });
  const clientIds = [longest(name), `${longest(name).slice(0, -1)}y`];
  return {
    name,
    limits,
    async store(site) {
      const body = bodyOf(isLargest ? fitting(PACKET_MAX, (size) => packetOf(Buffer.alloc(size))) : 10);
      const retained = async () => (await site.api.post('/retained', { topic })).message;
      for (const clientId of clientIds) expect(await subscribe(site, clientId, filter)).toBe(OK);
      expect(await sendAmqp(site, `topic://${topic}x`, [amqpBytes(Buffer.of())])).not.toBe(OK);
      expect(await publish(site, packetOf(body))).toBe(OK);
      return {
        async check() {
          for (const clientId of clientIds) expect(await site.lengthOf(clientId, 'session')).toBe(1);
          expect(await retained()).toBeTruthy();
        },
        async use() {
          for (const command of ['clients list', 'retained list']) await site.lockstep(command);
          await site.lockstep('clients show', clientIds[0]);
          await site.lockstep('clients browse', clientIds[0]);
          await site.lockstep('retained show', topic);
          const client = await MqttSocket.connect(site);
          expect(await client.subscribe(filter)).toBe(OK);
          const [message] = await client.receive(1).finally(() => client.close());
          expect(digests([message.topic, message.payload])).toEqual(digests([topic, body]));
        },
        async remove() {
          for (const clientId of clientIds)
            expect(await drainSession(site, clientId, 1)).toEqual(digests([topic, body]));
          expect(await site.api.post('/retained-deletion', { filter })).toMatchObject({
            ...DONE,
            deleted: 1,
          });
          expect(await retained()).toBeNull();
        },
      };
    },
  };
}

const LONGEST_SHARED: Row = {
  name: 'the longest name of a shared subscription',
  limits: ['mqtt.topicSizeMax'],
  async store(site) {
    expect(await subscribe(site, 'member', `${longest('$share/').slice(0, -7)}/shared`)).toBe(OK);
    expect(await publish(site, publishPacket('shared', 'job'))).toBe(OK);
    return {
      remove: async () => expect(await drainSession(site, 'member', 1)).toEqual(digests(['shared', 'job'])),
    };
  },
};

const LARGEST_WILL: Row = {
  name: 'the largest will',
  limits: ['mqtt.packetSizeMax'],
  async store(site) {
    const [topic, payload, clientId] = [longest('will/'), bodyOf(0xffff), longest('testator')];
    const fieldsOf = (size: number) => {
      const userProperties = { a: Array(508).fill('v'.repeat(0xffff)), b: 'v'.repeat(size) };
      const will = { topic, payload, qos: 1, properties: { willDelayInterval: 86_400, userProperties } };
      return { cmd: 'connect', protocolVersion: 5, keepalive: 0, clientId, will, ...DURABLE } as const;
    };
    const size = PACKET_MAX - mqttBytes(fieldsOf(0)).length;
    expect(await subscribe(site, 'heir', 'will/#')).toBe(OK);
    expect((await MqttSocket.connect(site, fieldsOf(size + 1))).outcome).toMatch(/0x95|closed/);
    const client = await MqttSocket.connect(site, fieldsOf(size));
    expect(client.outcome).toBe(OK);
    client.socket.destroy();
    return {
      check: async () => expect(await site.lengthOf('heir', 'session')).toBe(0),
      async use() {
        const again = await MqttSocket.connect(site, { clientId, clean: true });
        await again.close();
        await site.waitForLength('heir', 1, 'session');
      },
      remove: async () => expect(await drainSession(site, 'heir', 1)).toEqual(digests([topic, payload])),
    };
  },
};

/** A session is one value in the state, with all its filters. */
const LARGEST_SESSION: Row = {
  name: 'the largest session',
  limits: ['amqp.unfinishedSizeMax'],
  async store(site) {
    const filters = Array.from({ length: 1_500 }, (_, n) => longest(`many/${n}/`));
    const client = await MqttSocket.connect(site, { clientId: 'collector', ...DURABLE });
    expect(await client.subscribe(...filters.slice(0, 500))).toBe(OK);
    let count = 500;
    while ((await client.subscribe(...filters.slice(count, count + 20))) === OK) count += 20;
    await client.close();
    expect(count).toBeLessThan(filters.length);
    const topic = filters[count - 1];
    return {
      use: async () => expect(await publish(site, publishPacket(topic, 'last'))).toBe(OK),
      remove: async () => expect(await drainSession(site, 'collector', 1)).toEqual(digests([topic, 'last'])),
    };
  },
};

/** Each packet identifier is stored until its handshake is complete. */
const MOST_HANDSHAKES: Row = {
  name: 'the most open handshakes of QoS 2',
  limits: [
    'mqtt.receiveMax',
    'mqtt.inFlightMax',
    'unacknowledged messages from an MQTT 5',
    'unacknowledged messages to a client',
  ],
  async store(site) {
    const count = maxOf('mqtt.receiveMax');
    const packets = Array.from({ length: count }, (_, n) =>
      publishPacket('exact', String(n), { qos: 2, messageId: n + 1 }),
    );
    const connect = (clientId: string) => MqttSocket.connect(site, { clientId, ...DURABLE });
    const [sender, receiver] = [await connect('exact sender'), await connect('exact receiver')];
    const subscriptions = [{ topic: 'exact', qos: 2 }];
    expect(await receiver.ask(mqttBytes({ cmd: 'subscribe', messageId: 1, subscriptions }))).toBe(OK);
    expect(await sender.askAll(packets)).toBe(OK);
    expect(await publish(site, publishPacket('exact', 'waits'))).toBe(OK);
    await receiver.receive(count, false);
    for (const client of [sender, receiver]) await client.close();
    return {
      check: async () => expect(await site.lengthOf('exact receiver', 'session')).toBe(count + 1),
      async remove() {
        const again = await connect('exact sender');
        expect(await again.askAll(packets).finally(() => again.close())).toBe(OK);
        expect(await site.lengthOf('exact receiver', 'session')).toBe(count + 1);
        const reader = await connect('exact receiver');
        const messages = await reader.receive(count, false).finally(() => reader.close());
        expect(new Set(messages.map(({ messageId }) => messageId)).size).toBe(count);
        for (const clientId of ['exact sender', 'exact receiver']) await endSession(site, clientId);
      },
    };
  },
};

export const TOPIC_ROWS = [
  topicRow(
    'the longest topic',
    ['mqtt.topicSizeMax', 'bytes and levels of a topic'],
    longest('long/'),
    longest('long/'),
  ),
  topicRow('the deepest topic', ['mqtt.topicLevelsMax'], longest('', '/'), longest('', '/')),
  topicRow('the most wildcards', ['mqtt.topicLevelsMax'], longest('w', '/x'), longest('w', '/+')),
  topicRow(
    'the largest retained message',
    ['the payload of a retained message'],
    longest('large/'),
    'large/#',
    true,
  ),
  LONGEST_SHARED,
  LARGEST_WILL,
  LARGEST_SESSION,
  MOST_HANDSHAKES,
];
