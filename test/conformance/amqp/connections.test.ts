/** Headers, frames, connections, sessions and the SASL exchange, against the engine. Source: AMQP 1.0 §2.2 to §2.5, §5.3. */
import { expect, test } from 'vitest';
import { amqpError, CONDITION, encodeAmqpFrame, PROTOCOL_HEADER } from '../../../src/core/amqp/index.ts';
import { failed, only } from '../../core/amqp/raw-client.ts';
import { begun, connect, TEST_LIMITS } from '../../core/amqp/test-engine.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const EMPTY_FRAME = hex('00000008 02 00 0000');

test('a supported header is answered with the same one, and the first frame is open [AMQP-2.2-1, AMQP-2.2-4, AMQP-2.7.1-1]', () => {
  const { frameSizeMax, channelMax, idleTimeout } = TEST_LIMITS;
  expect(connect().client.open({ hostname: 'any' }).take()).toMatchObject([
    { type: 'header', layer: 'amqp' },
    { type: 'open', containerId: 'server', frameSizeMax, channelMax, idleTimeout },
  ]);
});

test.each([
  ['AMQP 0-10', 'AMQP\x01\x01\x00\x0a', 'another version of AMQP'],
  ['AMQP 1.1', 'AMQP\x00\x01\x01\x00', 'another version of AMQP'],
  ['the TLS header', 'AMQP\x02\x01\x00\x00', 'listeners.amqps'],
  ['a TLS handshake', '\x16\x03\x01', 'listeners.amqps'],
  ['MQTT', '\x10\x0c\x00\x04MQTT', 'listeners.mqtt'],
  ['HTTP', 'GET / HTTP/1.1\r\n', 'listeners.amqpws'],
  ['one wrong byte', 'x', 'another protocol'],
])(
  '%s is answered with a supported header, and the connection ends [AMQP-2.2-3, AMQP-2.2-5, AMQP-2.2-6, AMQP-2.2-7, AMQP-5.2-1]',
  (_, bytes, hint) => {
    const { server, client } = connect();
    expect(client.sendBytes(Buffer.from(bytes, 'latin1')).take()).toMatchObject([
      { type: 'header', layer: 'amqp' },
    ]);
    expect(server.events).toEqual(['closed']);
    expect(server.violations).toMatchObject([
      { code: 'LS_AMQP_HEADER', message: expect.stringContaining(hint) },
    ]);
  },
);

test.each([
  ['a size below 8', '00000007 02 00 0000', CONDITION.framingError],
  ['a data offset below 2', '00000008 01 00 0000', CONDITION.framingError],
  ['a data offset beyond its end', '00000008 03 00 0000', CONDITION.framingError],
  ['the type of SASL', '00000008 02 01 0000', CONDITION.framingError],
  ['a size that cuts its body', '0000000d 02 00 0000 005317 c0 02', CONDITION.decodeError],
  ['a body that is no performative', '0000000c 02 00 0000 005324 45', CONDITION.decodeError],
  ['a body that is not described', '00000009 02 00 0000 45', CONDITION.decodeError],
  ['a performative without a mandatory field', '0000000c 02 00 0000 005316 45', CONDITION.invalidField],
])(
  'a frame with %s closes the connection [AMQP-2.2-2, AMQP-2.3.1-1, AMQP-2.3.2-1]',
  (_, bytes, condition) => {
    expect(begun().client.sendBytes(hex(bytes)).take()).toMatchObject([failed('close', condition)]);
  },
);

test('an extended header is skipped, and a descriptor may be a symbol or a long code', () => {
  const symbol = Buffer.from('amqp:end:list').toString('hex');
  for (const frame of [
    `0000001d 03 00 0000 ffffffff 00a30d${symbol} 45`,
    '00000013 02 00 0000 00800000000000000017 45',
  ])
    expect(begun().client.sendBytes(hex(frame)).take()).toMatchObject([{ type: 'end', error: null }]);
});

test('a frame before open is refused with an open that announces the close [AMQP-2.4.3-3, AMQP-2.7.1-1]', () => {
  const [, open, close] = connect().client.sendBytes(PROTOCOL_HEADER.amqp).begin().take();
  expect(open).toMatchObject({ properties: new Map([['amqp:connection-establishment-failed', true]]) });
  expect(close).toMatchObject({ channel: 0, ...failed('close', CONDITION.illegalState) });
});

test('close is answered with close on any channel, and ends all links [AMQP-2.4.3-1]', () => {
  const { server, client } = begun(({ client }) => client.sender(0, 'q'));
  expect(client.send({ type: 'close' }, undefined, 3).take()).toMatchObject([{ type: 'close', error: null }]);
  expect(server.events).toEqual(['detached end', 'closed']);
});

test('after its close, the server sends nothing and discards all frames [AMQP-2.4.3-2, AMQP-2.4.6-1]', () => {
  const { server, client } = begun(({ client }) =>
    client.sender(0, 'q').receiver(1, 'q').flow({ handle: 1, credit: 5 }),
  );
  server.connection.close(amqpError(CONDITION.connectionForced, 'switchover'));
  expect(client.take()).toMatchObject([failed('close', CONDITION.connectionForced)]);
  server.fill('q', 'waits');
  server.connection.heartbeat();
  server.incoming[0]?.close(null);
  expect(client.transfer(0, 'late').begin({}, 1).send({ type: 'close' }).take()).toEqual([]);
  expect(server.texts('q')).toEqual(['waits']);
});

test("empty frames mean nothing, and the server sends them on channel 0 at half of the client's time-out [AMQP-2.4.5-1]", () => {
  const { server, client } = connect();
  client.sendBytes(PROTOCOL_HEADER.amqp).sendBytes(EMPTY_FRAME).take();
  server.connection.heartbeat();
  client.send({ type: 'open', containerId: 'c', idleTimeout: 30_000 }).sendBytes(EMPTY_FRAME);
  server.connection.heartbeat();
  expect(client.take()).toMatchObject([{ type: 'open' }, { type: 'empty', channel: 0 }]);
  expect(server.connection.heartbeatMs).toBe(15_000);
});

test.each([
  [{ idleTimeout: 5 }, CONDITION.notImplemented],
  [{ frameSizeMax: 511 }, CONDITION.invalidField],
])('an open with %o is refused', (fields, condition) => {
  expect(connect().client.open(fields).take().at(-1)).toMatchObject(failed('close', condition));
});

test("no frame is longer than the client's max-frame-size, and errors are shortened to fit [AMQP-2.7.1-2]", () => {
  const { server, client } = connect();
  const message = Buffer.from(Array.from({ length: 9000 }, (_, n) => n % 251));
  server.fill('q', message);
  client.open({ frameSizeMax: 512 }).begin().receiver(0, 'q').flow({ handle: 0, credit: 1 });
  expect(Buffer.concat(only('transfer', client.take()).map(({ payload }) => payload))).toEqual(message);
  server.outgoing[0]?.close(amqpError(CONDITION.resourceDeleted, '€'.repeat(900)));
  server.run();
  expect(client.take()).toMatchObject([failed('detach', CONDITION.resourceDeleted)]);
  expect(client.sender(1, 'q'.repeat(600)).take()).toMatchObject([
    failed('end', CONDITION.frameSizeTooSmall),
  ]);
});

test('a frame of the announced size is read, and a longer one is refused at its header [AMQP-2.7.1-3, AMQP-2.7.1-4]', () => {
  const { server, client } = begun(({ client }) => client.sender(0, 'q'), { limits: { frameSizeMax: 512 } });
  const transfer = { type: 'transfer', handle: 0, deliveryId: 0, tag: hex('00'), isSettled: true } as const;
  const size = 512 - encodeAmqpFrame(0, transfer).length;
  expect(client.send(transfer, Buffer.alloc(size)).take()).toEqual([]);
  expect(server.queue('q')).toEqual([Buffer.alloc(size)]);
  expect(client.sendBytes(hex('00000201 02 00 0000')).take()).toMatchObject([
    failed('close', CONDITION.framingError),
  ]);
});

test("begin is answered on the lowest free channel within the client's range, and names the client's [AMQP-2.5.1-1, AMQP-2.7.1-5]", () => {
  const { client } = connect();
  client.open({ channelMax: 1 }).take();
  expect(
    client.begin({}, 7).begin({}, 5).send({ type: 'end' }, undefined, 7).begin({}, 6).take(),
  ).toMatchObject([
    { type: 'begin', channel: 0, remoteChannel: 7 },
    { type: 'begin', channel: 1, remoteChannel: 5 },
    { type: 'end', channel: 0 },
    { type: 'begin', channel: 0, remoteChannel: 6 },
  ]);
  expect(client.begin({}, 4).take()).toMatchObject([failed('close', CONDITION.resourceLimitExceeded)]);
});

test('a begin with a remote-channel, a second begin, or a frame without a session closes the connection [AMQP-2.5.1-1]', () => {
  const closed = [failed('close', CONDITION.illegalState)];
  expect(begun().client.begin({ remoteChannel: 0 }, 1).take()).toMatchObject(closed);
  expect(begun().client.begin().take()).toMatchObject(closed);
  expect(begun().client.send({ type: 'end' }, undefined, 1).take()).toMatchObject(closed);
});

test('a channel above the channel-max closes the connection [AMQP-2.7.1-6]', () => {
  expect(begun().client.begin({}, 8).take()).toMatchObject([failed('close', CONDITION.framingError)]);
});

test('errors are in English, whatever locales the client prefers [AMQP-2.7.1-7]', () => {
  const frames = connect()
    .client.open({ incomingLocales: ['de-DE'] })
    .begin({}, 8)
    .take();
  expect(only('open', frames)).toMatchObject([{ outgoingLocales: [] }]);
  expect(only('close', frames)[0]?.error?.description).toContain(
    'used the channel 8, but the channel-max is 7',
  );
});

test("an error ends only its session, which discards all frames until the client's end [AMQP-2.5.4-1, AMQP-2.5.4-2, AMQP-2.7.4-1]", () => {
  const { server, client } = begun(({ client }) => client.sender(0, 'q').begin({}, 1));
  expect(client.flow({ handle: 3, credit: 1 }).take()).toMatchObject([
    failed('end', CONDITION.unattachedHandle),
  ]);
  expect(client.transfer(0, 'late').sender(1, 'q').detach(5).send({ type: 'end' }).take()).toEqual([]);
  expect(server.texts('q')).toEqual([]);
  expect(client.begin().send({ type: 'end' }, undefined, 1).take()).toMatchObject([
    { type: 'begin', channel: 0 },
    { type: 'end', channel: 1, error: null },
  ]);
});

test.each([0, 2 ** 32 - 2])(
  "from transfer-id %d, the server stops at the client's window, which each flow sets anew [AMQP-2.5.6-1]",
  (firstSerial) => {
    const { server, client } = connect({ firstSerial });
    const sent = (): string[] => only('transfer', client.take()).map(({ payload }) => String(payload));
    server.fill('q', 'a', 'b', 'c', 'd', 'e', 'f');
    client.window = 1;
    client.open().begin().receiver(0, 'q').flow({ handle: 0, credit: 10, nextIncomingId: null });
    expect(sent()).toEqual(['a']);
    client.flow({ nextIncomingId: firstSerial });
    expect(sent()).toEqual([]);
    client.flow({ nextIncomingId: null, incomingWindow: 3 });
    expect(sent()).toEqual(['b', 'c']);
    client.flow({ nextIncomingId: firstSerial, incomingWindow: 1 }).flow({ incomingWindow: 2 });
    expect(sent()).toEqual(['d', 'e']);
  },
);

test("the server takes its next-incoming-id from the client's flow, and echoes without link fields [AMQP-2.5.6-3, AMQP-2.7.4-2]", () => {
  const { client } = begun(({ client }) => client.sender(0, 'q'));
  client.transfer(0, 'a', { isSettled: true });
  expect(client.flow({ nextOutgoingId: 7, echo: true }).take()).toMatchObject([
    { type: 'flow', nextIncomingId: 7, handle: null, deliveryCount: null, credit: null, available: null },
  ]);
});

test('the server renews its window at half, even within one message', () => {
  const { client } = begun(({ client }) => client.sender(0, 'q').transfer(0, '', { hasMore: true }));
  const frame = encodeAmqpFrame(0, { type: 'transfer', handle: 0, hasMore: true });
  client.sendBytes(Buffer.concat(Array.from({ length: 32_767 }, () => frame)));
  expect(client.take()).toMatchObject([{ type: 'flow', nextIncomingId: 32_768, incomingWindow: 65_536 }]);
});

test('after the SASL header, the server offers its mechanisms, and may challenge the client [AMQP-5.3-1, AMQP-5.3.2-1]', () => {
  const { server, client } = connect({
    handler: { saslInit: () => server.connection.saslChallenge(hex('01')) },
  });
  client.sendBytes(PROTOCOL_HEADER.sasl).send({ type: 'saslInit', mechanism: 'PLAIN' }, undefined, 9);
  expect(
    client
      .send({ type: 'saslResponse', response: hex('02') })
      .open()
      .take(),
  ).toMatchObject([
    { type: 'header', layer: 'sasl' },
    { type: 'saslMechanisms', mechanisms: ['PLAIN', 'ANONYMOUS'] },
    { type: 'saslChallenge', challenge: hex('01') },
    { type: 'saslOutcome', code: 'ok' },
    { type: 'header', layer: 'amqp' },
    { type: 'open' },
  ]);
});

test.each([
  ['a mechanism that was not offered', encodeAmqpFrame(0, { type: 'saslInit', mechanism: 'GSSAPI' })],
  ["the server's frame", encodeAmqpFrame(0, { type: 'saslMechanisms', mechanisms: ['PLAIN'] })],
  ['a response without a challenge', encodeAmqpFrame(0, { type: 'saslResponse' })],
  ['an empty frame', hex('00000008 02 01 0000')],
  ['an open', encodeAmqpFrame(0, { type: 'open', containerId: 'c' })],
])('during SASL, %s fails the login [AMQP-5.3.2-1, AMQP-5.3.3-1]', (_, frame) => {
  const { server, client } = connect();
  client.sendBytes(PROTOCOL_HEADER.sasl).take();
  expect(client.sendBytes(frame).open().take()).toMatchObject([{ type: 'saslOutcome', code: 'auth' }]);
  expect(server.events).toEqual(['closed']);
});
