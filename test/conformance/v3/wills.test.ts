/**
 * Wills: their format, and when and how they are published. Source: MQTT 3.1.1 §3.1.2.5 to §3.1.2.7, §3.14.
 */
import { expect, test } from 'vitest';
import {
  packet,
  serve,
  text,
  u16,
  u8,
  v3,
  type ConnectFields,
  type TestClient,
  type TestServer,
} from '../harness/index.ts';

const connect = (flags: number, ...payload: Buffer[]): Buffer =>
  packet(0x10, text('MQTT'), u8(4), u8(flags), u16(0), ...payload);

/** Returns a server, and a client that receives wills with any QoS. */
async function watched(): Promise<[TestServer, TestClient]> {
  const server = await serve();
  return [server, await server.subscribe(v3, { clientId: 'watcher', clean: false }, ['wills', 2])];
}

const ENDS: readonly [string, (client: TestClient, server: TestServer) => Promise<unknown>][] = [
  ['the network fails', (client) => client.dropConnection()],
  ['the client breaks the protocol', (client) => client.exchange('00 00')],
  ['the client is silent too long', (_, server) => server.advance(15_000)],
  ['another connection takes its name', (_, server) => server.connect(v3, { clientId: 'mortal' })],
];

test.each(ENDS)('a will is published once when %s [MQTT-3.1.2-8, MQTT-3.1.2-10]', async (_, ends) => {
  const [server, watcher] = await watched();
  for (const clean of [true, false]) {
    const client = await server.connect(v3, {
      clientId: 'mortal',
      clean,
      keepAlive: 10,
      will: { payload: 'gone' },
    });
    expect(await watcher.receive()).toEqual([]);
    await ends(client, server);
    expect(await watcher.receive()).toEqual(['wills=gone']);
    await server.advance(1_000_000);
    expect(await watcher.receive()).toEqual([]);
    // The name can be used again in the next round.
    const last = await server.connect(v3, { clientId: 'mortal' });
    await last.exchange(v3.disconnect());
    expect(await watcher.receive()).toEqual([]);
  }
});

test('a will is gone after DISCONNECT, and does not come with a later end [MQTT-3.1.2-8, MQTT-3.1.2-10, MQTT-3.14.4-3]', async () => {
  const [server, watcher] = await watched();
  const client = await server.connect(v3, { clientId: 'mortal', clean: false, keepAlive: 10, will: {} });
  expect(await client.exchange(v3.disconnect())).toEqual(['closed']);
  const again = await server.connect(v3, { clientId: 'mortal', clean: false });
  await again.dropConnection();
  await server.advance(1_000_000);
  expect(await watcher.receive()).toEqual([]);
});

test('each connection has its own will, or none [MQTT-3.1.2-8, MQTT-3.1.2-12]', async () => {
  const [server, watcher] = await watched();
  await server.connect(v3, { clientId: 'mortal', clean: false, will: { payload: 'first' } });
  const second = await server.connect(v3, { clientId: 'mortal', clean: false, will: { payload: 'second' } });
  expect(await watcher.receive()).toEqual(['wills=first']);
  await second.dropConnection();
  expect(await watcher.receive()).toEqual(['wills=second']);
  const without = await server.connect(v3, { clientId: 'mortal', clean: false });
  await without.dropConnection();
  expect(await watcher.receive()).toEqual([]);
});

test('a client without a will ends without one, however it ends [MQTT-3.1.2-12]', async () => {
  for (const [, ends] of ENDS) {
    const server = await serve();
    const watcher = await server.subscribe(v3, { clientId: 'watcher' }, ['#', 2]);
    const client = await server.connect(v3, { clientId: 'mortal', keepAlive: 10 });
    await ends(client, server);
    expect(await watcher.receive()).toEqual([]);
  }
});

test('a refused CONNECT leaves no will [MQTT-3.1.2-8]', async () => {
  const [server, watcher] = await watched();
  await server.dial(v3).exchange(v3.connect({ clientId: '', clean: false, will: {} }));
  await server.dial(v3).exchange(connect(0x07, text('c'), text('wills'), text('gone')));
  await server.advance(1_000_000);
  expect(await watcher.receive()).toEqual([]);
});

test.each([
  ['no will topic', 'MQTT-3.1.2-9', connect(0x06, text('c'))],
  ['no will message', 'MQTT-3.1.2-9', connect(0x06, text('c'), text('wills'))],
  [
    'a will in the payload without its flag',
    'MQTT-3.1.2-11',
    connect(0x02, text('c'), text('wills'), text('gone')),
  ],
  ['a will QoS without a will', 'MQTT-3.1.2-11, MQTT-3.1.2-13', connect(0x0a, text('c'))],
  ['a will QoS of 2 without a will', 'MQTT-3.1.2-11, MQTT-3.1.2-13', connect(0x12, text('c'))],
  ['will retain without a will', 'MQTT-3.1.2-11, MQTT-3.1.2-15', connect(0x22, text('c'))],
  ['a will QoS of 3', 'MQTT-3.1.2-14', connect(0x1e, text('c'), text('wills'), text('gone'))],
  ['a wildcard in the will topic', 'MQTT-4.7.1-1', connect(0x06, text('c'), text('wills/#'), text('gone'))],
  ['an empty will topic', 'MQTT-4.7.3-1', connect(0x06, text('c'), text(''), text('gone'))],
])('%s closes the connection without CONNACK [%s]', async (_, __, wrong) => {
  const server = await serve();
  expect(await server.dial(v3).exchange(wrong)).toEqual(['closed']);
});

test('a will comes at the QoS that it was given, as far as the subscription allows [MQTT-3.1.2-9, MQTT-3.1.2-14]', async () => {
  const [server, watcher] = await watched();
  const modest = await server.subscribe(v3, { clientId: 'modest' }, ['wills', 1]);
  for (const qos of [0, 1, 2]) {
    await (await server.connect(v3, { clientId: 'mortal', will: { qos } })).dropConnection();
    await watcher.receive();
    await modest.receive();
    expect(watcher.received.map((one) => one.qos)).toEqual([qos]);
    expect(modest.received.map((one) => one.qos)).toEqual([Math.min(qos, 1)]);
  }
});

test('a will may be empty, and as long as its length field allows [MQTT-3.1.2-9]', async () => {
  const [server, watcher] = await watched();
  for (const payload of ['', 'x'.repeat(65_535)]) {
    await (await server.connect(v3, { clientId: 'mortal', will: { payload } })).dropConnection();
    expect(await watcher.receive()).toEqual([`wills=${payload}`]);
  }
});

test('a will without will retain is not retained, and leaves what is retained alone [MQTT-3.1.2-16]', async () => {
  const [server, watcher] = await watched();
  await watcher.exchange(v3.publish({ topic: 'wills', payload: 'kept', retain: true }));
  await (await server.connect(v3, { clientId: 'mortal', will: { qos: 1 } })).dropConnection();
  await watcher.receive();
  const late = await server.connect(v3, { clientId: 'late' });
  expect(await late.exchange(v3.subscribe(1, [['wills', 0]]))).toEqual([
    'suback #1 0',
    'wills=kept retained',
  ]);
});

test('a will with will retain is retained [MQTT-3.1.2-17]', async () => {
  const [server, watcher] = await watched();
  const fields: ConnectFields = { clientId: 'mortal', will: { qos: 1, retain: true, payload: 'kept' } };
  await (await server.connect(v3, fields)).dropConnection();
  await watcher.receive();
  expect(watcher.received.map(({ isRetained }) => isRetained)).toEqual([false]);
  const late = await server.connect(v3, { clientId: 'late' });
  expect(await late.exchange(v3.subscribe(1, [['wills', 1]]))).toEqual([
    'suback #1 1',
    'wills=kept q1 #1 retained',
  ]);
});

test('a will reaches durable subscribers that are away [MQTT-3.1.2-8, MQTT-4.5.0-1]', async () => {
  const [server, watcher] = await watched();
  await watcher.dropConnection();
  await (await server.connect(v3, { clientId: 'mortal', will: { qos: 1 } })).dropConnection();
  const back = server.dial(v3);
  expect(await back.exchange(v3.connect({ clientId: 'watcher', clean: false }))).toEqual([
    'connack 0 present',
    'wills=gone q1 #1',
  ]);
});
