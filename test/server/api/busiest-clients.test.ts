/** How operators find the clients, users and topics with the most traffic. Source: docs/operate/daily.md. */
import { expect, test } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import { FlowMeter } from '../../../src/runtime/connections/traffic/flow-meter.ts';
import {
  ADDRESS_SLOTS,
  AddressSlots,
  SentAddresses,
} from '../../../src/runtime/connections/traffic/sent-addresses.ts';
import {
  LEFT_ADDRESSES_MAX,
  LEFT_CLIENTS_MAX,
  TrafficTable,
} from '../../../src/runtime/connections/traffic/traffic-table.ts';
import {
  connectPacket,
  ConnectionHarness,
  disconnectPacket,
  publishPacket,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import { clientsEndpoint } from '../../../src/server/api/clients.ts';
import { TERMS } from './queue-operator.ts';
import { EndpointHarness } from './endpoint-harness.ts';

async function site() {
  const server = new ConnectionHarness({}, new Broker(), { access: { certificateNames: 'any' } });
  const { broker, connections, clock } = server;
  await connections.open();
  const profile = { virtualTopics: [], listeners: { more: {} }, amqp: { topicNames: 'mqtt' } };
  const api = new EndpointHarness({ broker, connections, clock, profile });
  const connect = (clientId: string, user: string | null) => {
    const client = server.client(user);
    client.send(connectPacket(clientId));
    server.proposals.commit();
    const publish = (topic: string, count: number, text = 'x'): void =>
      client.send(...Array.from({ length: count }, () => publishPacket(topic, text)));
    return { client, publish };
  };
  const order = async (query: Record<string, string>): Promise<string[]> =>
    (await api.request('GET /clients', query)).clients.map(({ clientId }) => clientId);
  return { server, api, connect, order };
}

test('clients and users are sorted by each rate and count, and a topic names its busiest senders', async () => {
  const { server, api, connect, order } = await site();
  const [chatty, bulky, reader] = [
    connect('chatty', 'pumps'),
    connect('bulky', 'pumps'),
    connect('reader', null),
  ];
  reader.client.send(subscribePacket(1, 'plant/#', 0));
  server.proposals.commit();
  chatty.publish('plant/a', 40);
  chatty.publish('other', 5);
  bulky.publish('plant/a', 2, 'y'.repeat(100));
  bulky.publish('plant/b', 1);
  await server.clock.run(2_000);
  expect(await order({ sort: 'in' })).toEqual(['chatty', 'bulky', 'reader']);
  expect(await order({ sort: 'bytes-in' })).toEqual(['bulky', 'chatty', 'reader']);
  expect((await order({ sort: 'out' }))[0]).toBe('reader');
  expect(await order({ topic: 'plant/b' })).toEqual(['bulky']);
  expect((await api.request('GET /clients', { topic: 'plant/+' })).clients).toMatchObject([
    { traffic: { in: { messages: 40, messagesPerSecond: 20 } } },
    { traffic: { in: { messages: 3, bytes: 201 } } },
  ]);
  expect((await api.request('GET /user-traffic', {})).users).toMatchObject([
    { user: 'pumps', connections: 2, traffic: { in: { messages: 48, bytes: 246 }, out: { messages: 0 } } },
    { user: null, connections: 1, traffic: { out: { messages: 43, bytes: 241 } } },
  ]);
  const { topics } = await api.request('GET /topics', { sort: 'in' });
  expect(topics.map(({ filter }) => filter)).toEqual(['plant/a', 'other', 'plant/b', 'plant/#']);
  expect(topics[0]?.senders).toMatchObject({
    count: 2,
    busiest: [{ clientId: 'chatty' }, { clientId: 'bulky' }],
  });
  const { details } = await api.request('GET /clients', { clientId: 'chatty', all: 'yes' });
  expect(details?.sentTo).toMatchObject([{ topic: 'plant/a', messages: 40 }, { topic: 'other' }]);

  await server.clock.run(30_000);
  bulky.publish('plant/b', 1);
  expect((await order({ sort: 'in' }))[0]).toBe('bulky');
  expect((await order({ sort: 'total-in' }))[0]).toBe('chatty');
  await expect(api.request('GET /user-traffic', { sort: 'name' })).rejects.toThrow('valid query');
});

test('a queue is named plainly, and has the senders to its topics too', async () => {
  const { server, connect, order } = await site();
  for (const queue of queuesFrom({ orders: { ...TERMS, from: ['shop/#'] } }))
    server.proposals.propose({ type: 'declareQueue', ...queue }, null);
  connect('direct', null).publish('$queue/orders', 2);
  connect('shop', null).publish('shop/1', 1);
  connect('other', null).publish('orders', 3);
  expect(await order({ queue: 'orders' })).toEqual(['direct', 'shop']);
});

test('the role look sees the topics of a client, and nothing of its messages', async () => {
  const { api, connect } = await site();
  connect('pump', null).publish('plant/a', 1, 'confidential');
  const principal = { name: 'eva', role: clientsEndpoint.role };
  const found = await api.request('GET /clients', { clientId: 'pump', all: 'yes' }, { principal });
  expect([principal.role, found.details?.sentTo?.[0]?.topic]).toEqual(['look', 'plant/a']);
  expect(JSON.stringify(found)).not.toContain('confidential');
});

test('a client that connects for each message is found, even while it is not connected', async () => {
  const { server, api, connect } = await site();
  connect('steady', null).publish('t', 2);
  for (let n = 0; n < 5; n += 1) {
    const { client, publish } = connect('script', 'cron');
    publish('t', 1);
    client.send(disconnectPacket());
  }
  expect((await api.request('GET /clients', { sort: 'in' })).clients[0]).toMatchObject({
    ...{ clientId: 'script', user: 'cron', address: null },
    traffic: { in: { messages: 5 } },
  });
  await server.connections.close('a test');
  expect((await api.request('GET /user-traffic', {})).users).toEqual([]);
});

test('a rate is steady across its windows, and falls to 0', () => {
  const meter = new FlowMeter(0);
  for (let at = 0; at < 60_000; at += 25) {
    if (at >= 1_000) expect(meter.read(at)).toMatchObject({ messagesPerSecond: 40, bytesPerSecond: 400 });
    meter.add(10, at);
  }
  expect(meter.read(80_000)).toEqual({
    messages: 2_400,
    bytes: 24_000,
    messagesPerSecond: 0,
    bytesPerSecond: 0,
  });
});

test('clients that have left and their users are forgotten, the first one first', () => {
  const table = new TrafficTable();
  table.connected('jms', 'stays', 'u0');
  for (let n = 0; n < LEFT_CLIENTS_MAX + 2; n += 1) {
    const client = table.connected('mqtt', `c${n}`, `u${n}`);
    client.received(1, n);
    table.disconnected(client, n);
  }
  expect([table.of('mqtt', 'c1'), table.of('mqtt', 'c2')?.clientId]).toEqual([null, 'c2']);
  expect([[...table.clients()].length, [...table.users()].length]).toEqual([
    LEFT_CLIENTS_MAX + 1,
    LEFT_CLIENTS_MAX + 1,
  ]);
});

test('a new topic for each message takes a fixed amount of memory, and hides neither a busy topic nor a queue', () => {
  const slots = new AddressSlots();
  const [spray, busy, producer] = [0, 1, 2].map(() => new SentAddresses(slots));
  producer.count('$queue/orders', true, 1, 0);
  for (let at = 0; at < 100_000; at += 1) {
    if (at > 30_000 && at % 25 === 0) busy.count('flood', false, 1, at);
    spray.count(`reply/${at}`, false, 1, at);
  }
  expect([...spray.all()]).toHaveLength(ADDRESS_SLOTS - 1);
  expect([...busy.all()].map((sent) => sent.meter.read(100_000).messages)).toEqual([2_799]);
  expect([...producer.all()]).toHaveLength(1);
});

test('clients that have left keep a fixed number of queues together, and all keep their totals', () => {
  const table = new TrafficTable();
  const visit = (clientId: string): void => {
    const client = table.connected('jms', clientId, null);
    for (let queue = 0; queue < 32; queue += 1) {
      client.received(1, 0);
      client.admitted(`$queue/${queue}`, true, 0);
    }
    table.disconnected(client, 0);
  };
  const kept = (): number[] => Array.from(table.clients(), ({ addresses }) => [...addresses.all()].length);
  for (let n = 0; n < 1_000; n += 1) for (const clientId of ['script', `c${n}`]) visit(clientId);
  expect(kept().reduce((sum, count) => sum + count)).toBe(LEFT_ADDRESSES_MAX - (LEFT_ADDRESSES_MAX % 32));
  expect([kept()[0], kept()[1], kept().at(-1), table.of('jms', 'c0')?.in?.read(0).messages]).toEqual([
    32, 0, 32, 32,
  ]);
  visit('c0');
  expect(kept()[1]).toBe(32);
});
