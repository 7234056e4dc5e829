/**
 * What a session contains, how long it lasts, what is sent again, and what expires. Source: MQTT 5.0
 * §3.1.2.4, §3.1.2.11.2, §3.3.2.3.3, §4.1, §4.4, §4.5.
 */
import { expect, test } from 'vitest';
import {
  expectDisconnect,
  serve,
  v3,
  v5,
  type ConnectFields,
  type TestClient,
  type TestServer,
} from '../harness/index.ts';

const NEVER = 0xffff_ffff;
const lasting = (seconds: number, clean = false): ConnectFields => ({
  clientId: 'reader',
  clean,
  properties: [['sessionExpiry', seconds]],
});

/** Returns what a client with this session receives if it connects now. */
async function comes(
  server: TestServer,
  fields: ConnectFields = lasting(600),
): Promise<[string[], TestClient]> {
  const client = server.dial(v5, fields);
  return [await client.exchange(v5.connect(fields)), client];
}

/** Returns a subscriber to `t` that has disconnected, with a session of ten minutes, and a publisher. */
async function withAbsent(seconds = 600): Promise<[TestServer, TestClient]> {
  const server = await serve();
  await (await server.subscribe(v5, lasting(seconds, true), ['t', 2])).dropConnection();
  return [server, await server.connect(v5, { clientId: 'writer' })];
}

test('a clean start discards the session, subscriptions, queue and handshakes with it [MQTT5-3.1.2-4, MQTT5-3.1.4-4]', async () => {
  const [server, writer] = await withAbsent();
  await writer.exchange(v5.publish({ qos: 1 }));
  const [, half] = await comes(server);
  await half.exchange(v5.publish({ topic: 'x', qos: 2, id: 9 }));
  const [heard, fresh] = await comes(server, lasting(600, true));
  expect(heard).toEqual(['connack 0']);
  await writer.exchange(v5.publish({ qos: 1, id: 2 }));
  expect(await fresh.receive()).toEqual([]);
  const watcher = await server.subscribe(v5, { clientId: 'watcher' }, ['x', 0]);
  expect(await fresh.exchange(v5.publish({ topic: 'x', payload: 'new', qos: 2, id: 9 }))).toEqual([
    'pubrec #9',
  ]);
  expect(await watcher.receive()).toEqual(['x=new']);
});

test('without clean start the session goes on where there is one, and begins where there is none [MQTT5-3.1.2-5, MQTT5-3.1.2-6]', async () => {
  const [server, writer] = await withAbsent();
  const [heard, client] = await comes(server);
  expect(heard).toEqual(['connack 0 present']);
  await writer.exchange(v5.publish());
  expect(await client.receive()).toEqual(['t=m']);
  const [other] = await comes(server, { ...lasting(600), clientId: 'other' });
  expect(other).toEqual(['connack 0']);
});

test('a session lasts as long behind its connection as its expiry says [MQTT5-3.1.2-23, MQTT5-4.1.0-2]', async () => {
  for (const [seconds, ms] of [
    [1, 1_000],
    [600, 600_000],
    [0xffff_fffe, 0xffff_fffe * 1_000],
  ] as const)
    for (const isTooLate of [false, true]) {
      const [server, writer] = await withAbsent(seconds);
      await writer.exchange(v5.publish({ qos: 1 }));
      await server.advance(isTooLate ? ms : ms - 1);
      const [heard] = await comes(server);
      expect(heard).toEqual(isTooLate ? ['connack 0'] : ['connack 0 present', 't=m q1 #1']);
    }
});

test('a session without an expiry, or with 0, ends with its connection [MQTT5-4.1.0-2]', async () => {
  for (const fields of [{ clientId: 'reader', clean: false }, lasting(0)]) {
    const server = await serve();
    await (await server.subscribe(v5, fields, ['t', 2])).dropConnection();
    const [heard] = await comes(server);
    expect(heard).toEqual(['connack 0']);
  }
});

test('an expiry of 0xFFFFFFFF is none [MQTT5-3.1.2-23]', async () => {
  const [server, writer] = await withAbsent(NEVER);
  await writer.exchange(v5.publish({ qos: 1 }));
  await server.advance(100 * 365 * 24 * 3_600_000);
  const [heard] = await comes(server);
  expect(heard).toEqual(['connack 0 present', 't=m q1 #1']);
});

test('DISCONNECT may change the expiry, but not from 0 [MQTT5-3.1.2-23, MQTT5-4.1.0-2]', async () => {
  const server = await serve();
  const longer = await server.connect(v5, lasting(1, true));
  await longer.exchange(v5.disconnect(0, [['sessionExpiry', 100]]));
  await server.advance(99_999);
  const [heard, shorter] = await comes(server, lasting(600));
  expect(heard).toEqual(['connack 0 present']);
  await shorter.exchange(v5.disconnect(0, [['sessionExpiry', 0]]));
  const [again, none] = await comes(server, lasting(0));
  expect(again).toEqual(['connack 0']);
  expectDisconnect(await none.exchange(v5.disconnect(0, [['sessionExpiry', 10]])), 0x82);
});

test('the expiry counts from the end of the last connection [MQTT5-4.1.0-1, MQTT5-4.1.0-2]', async () => {
  const [server] = await withAbsent(100);
  await server.advance(90_000);
  const [, client] = await comes(server, lasting(100));
  // Time does not count while the client is connected.
  await server.advance(1_000_000);
  expect(await client.exchange(v5.publish())).toEqual(['t=m']);
  await client.dropConnection();
  await server.advance(99_999);
  const [heard] = await comes(server, lasting(100));
  expect(heard).toEqual(['connack 0 present']);
});

test('a session is that of its client identifier and of no other, and of either version of MQTT [MQTT5-3.1.3-2]', async () => {
  const [server, writer] = await withAbsent();
  for (const clientId of ['Reader', 'reader ', 'reade', 'readers'])
    expect((await comes(server, { ...lasting(600), clientId }))[0]).toEqual(['connack 0']);
  await writer.exchange(v5.publish({ qos: 1, properties: [['contentType', 'x']] }));
  const old = server.dial(v3);
  expect(await old.exchange(v3.connect({ clientId: 'reader', clean: false }))).toEqual([
    'connack 0 present',
    't=m q1 #1',
  ]);
  await old.dropConnection();
  expect((await comes(server))[0]).toEqual(['connack 0 present', 't=m q1 #1 dup']);
});

test('messages with QoS 1 and 2 for a client that is away are stored, in their order [MQTT5-4.5.0-1]', async () => {
  const [server, writer] = await withAbsent();
  for (const [n, qos] of [1, 2, 1, 2].entries())
    await writer.exchange(v5.publish({ payload: `${n}`, qos, id: n + 1 }));
  expect((await comes(server))[0]).toEqual([
    'connack 0 present',
    't=0 q1 #1',
    't=1 q2 #2',
    't=2 q1 #3',
    't=3 q2 #4',
  ]);
});

test('PUBLISH and PUBREL that were not acknowledged come again after a reconnect, and at no other time [MQTT5-4.4.0-1, MQTT5-3.3.1-1, MQTT5-4.3.3-6]', async () => {
  const server = await serve();
  const writer = await server.connect(v5, { clientId: 'writer' });
  const first = await server.subscribe(v5, lasting(600), ['t', 2]);
  for (const [n, qos] of [1, 2, 2, 1].entries())
    await writer.exchange(v5.publish({ payload: `${n}`, qos, id: n + 1 }));
  expect(await first.receive()).toEqual(['t=0 q1 #1', 't=1 q2 #2', 't=2 q2 #3', 't=3 q1 #4']);
  expect(await first.exchange(v5.pubrec(2), v5.puback(4))).toEqual(['pubrel #2']);
  // However long the message waits.
  await server.advance(1_000_000);
  expect(await first.receive()).toEqual([]);
  await first.dropConnection();
  for (let time = 0; time < 2; time += 1) {
    const [heard, back] = await comes(server);
    expect(heard).toEqual(['connack 0 present', 'pubrel #2', 't=0 q1 #1 dup', 't=2 q2 #3 dup']);
    await back.dropConnection();
  }
});

test('a refusal by the client ends a delivery: it does not come again [MQTT5-4.4.0-2]', async () => {
  const server = await serve();
  const writer = await server.connect(v5, { clientId: 'writer' });
  const first = await server.subscribe(v5, lasting(600), ['t', 2]);
  for (const [n, qos] of [1, 2].entries())
    await writer.exchange(v5.publish({ payload: `${n}`, qos, id: n + 1 }));
  await first.receive();
  expect(await first.exchange(v5.puback(1, 0x83), v5.pubrec(2, 0x97))).toEqual([]);
  await first.dropConnection();
  expect((await comes(server))[0]).toEqual(['connack 0 present']);
});

test('a message that expires before its delivery begins is not delivered [MQTT5-3.3.2-5]', async () => {
  const [server, writer] = await withAbsent();
  const dying = (payload: string, seconds: number, id: number): Buffer =>
    v5.publish({ payload, qos: 1 + (id % 2), id, properties: [['messageExpiry', seconds]] });
  await writer.exchange(
    dying('soon', 10, 1),
    dying('soon too', 10, 2),
    dying('later', 20, 3),
    v5.publish({ payload: 'never', qos: 1, id: 4 }),
  );
  await server.advance(10_000);
  const [, client] = await comes(server);
  expect(client.messages.map(({ payload }) => payload.toString())).toEqual(['later', 'never']);
});

test('a message is told its expiry less the time that it waited here [MQTT5-3.3.2-6]', async () => {
  const [server, writer] = await withAbsent();
  const now = await server.subscribe(v5, { clientId: 'now' }, ['t', 0]);
  await writer.exchange(
    v5.publish({ qos: 1, properties: [['messageExpiry', 100]] }),
    v5.publish({ payload: 'without', qos: 1, id: 2 }),
  );
  await now.receive();
  expect(now.messages.map((one) => one.properties)).toEqual([[['messageExpiry', 100]], []]);
  await server.advance(40_000);
  const [, client] = await comes(server);
  expect(client.messages.map((one) => one.properties)).toEqual([[['messageExpiry', 60]], []]);
});

test('a retained message expires, too, and is told what is left [MQTT5-3.3.2-5, MQTT5-3.3.2-6]', async () => {
  const server = await serve();
  const client = await server.connect(v5);
  await client.exchange(v5.publish({ retain: true, properties: [['messageExpiry', 100]] }));
  await server.advance(30_000);
  expect(await client.exchange(v5.subscribe(1, [['t', 0]]))).toEqual(['suback #1 0', 't=m retained']);
  expect(client.property('messageExpiry')).toBe(70);
  await server.advance(70_000);
  expect(await client.exchange(v5.subscribe(2, [['t', 0]]))).toEqual(['suback #2 0']);
});

test('QoS 2: what was sent does not expire, and its handshake goes on [MQTT5-4.3.3-7]', async () => {
  const server = await serve();
  const writer = await server.connect(v5, { clientId: 'writer' });
  const first = await server.subscribe(v5, lasting(600), ['t', 2]);
  await writer.exchange(v5.publish({ qos: 2, properties: [['messageExpiry', 10]] }));
  expect(await first.receive()).toEqual(['t=m q2 #1']);
  await first.dropConnection();
  await server.advance(20_000);
  const [heard, back] = await comes(server);
  expect(heard).toEqual(['connack 0 present', 't=m q2 #1 dup']);
  expect(await back.exchange(v5.pubrec(1))).toEqual(['pubrel #1']);
  await server.advance(20_000);
  expect(await back.exchange(v5.pubcomp(1))).toEqual([]);
});

test('QoS 2: the handshake of a message that has expired here goes on with its publisher [MQTT5-4.3.3-13]', async () => {
  const [server] = await withAbsent();
  const fields = { ...lasting(600), clientId: 'writer' };
  const [, writer] = await comes(server, fields);
  expect(await writer.exchange(v5.publish({ qos: 2, id: 7, properties: [['messageExpiry', 10]] }))).toEqual([
    'pubrec #7',
  ]);
  await server.advance(20_000);
  expect(
    await writer.exchange(v5.publish({ qos: 2, id: 7, dup: true, properties: [['messageExpiry', 10]] })),
  ).toEqual(['pubrec #7']);
  expect(await writer.exchange(v5.pubrel(7))).toEqual(['pubcomp #7']);
});
