/**
 * MQTT over WebSocket: the request, the rules for frames, and clients that break them. Source: MQTT-6.0.0-1
 * to 6.0.0-4; RFC 6455.
 */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { describe, expect, test } from 'vitest';
import { closed, openPort, sizeOf, until, type Kind, type PortUnderTest } from './listener-fixture.ts';

const KINDS: readonly Kind[] = [
  { name: 'ws', transport: 'ws', isProxied: false },
  { name: 'wss', transport: 'wss', isProxied: false },
];
const WS: Kind = { name: 'ws', transport: 'ws', isProxied: false };

/** Many times the kernel's buffer for a socket. */
const LONG = 16 * 1024 * 1024;

const warnings = ({ lines }: PortUnderTest): string[] =>
  lines.filter(({ level }) => level === 'warn').map(({ code, text }) => `${code ?? ''} ${text}`);

const upgrade = (more: Readonly<Record<string, string>> = {}, path = '/mqtt'): string =>
  [
    `GET ${path} HTTP/1.1`,
    ...Object.entries({
      Host: 'localhost',
      Upgrade: 'websocket',
      Connection: 'Upgrade',
      'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==',
      'Sec-WebSocket-Version': '13',
      'Sec-WebSocket-Protocol': 'mqtt',
      ...more,
    }).map(([name, value]) => `${name}: ${value}`),
    '',
    '',
  ].join('\r\n');

/** Returns everything that the server sends until it closes. */
async function answerTo(socket: Socket, request: string): Promise<string> {
  const chunks: Buffer[] = [];
  socket.on('data', (bytes: Buffer) => chunks.push(bytes));
  socket.write(request, 'latin1');
  await closed(socket);
  return Buffer.concat(chunks).toString('latin1');
}

describe.each(KINDS.map((kind) => [kind.transport, kind] as const))('%s', (_, kind) => {
  test('the server chooses mqtt among the sub-protocols offered [MQTT-6.0.0-3, MQTT-6.0.0-4, MQTT5-6.0.0-3, MQTT5-6.0.0-4], and no compression', async () => {
    const port = await openPort(kind);
    const { webSocket } = await port.webSocket({ protocols: ['mqttv3.1', 'mqtt', 'chat'] });
    expect(webSocket.protocol).toBe('mqtt');
    expect(webSocket.extensions).toBe('');
  });

  test('a client of MQTT 3.1 offers another name, and gets it', async () => {
    const port = await openPort(kind);
    const { webSocket } = await port.webSocket({ protocols: ['mqttv3.1'] });
    expect(webSocket.protocol).toBe('mqttv3.1');
  });

  test('packets may begin and end anywhere in messages and in their fragments [MQTT-6.0.0-2, MQTT5-6.0.0-2]', async () => {
    const port = await openPort(kind);
    const accepted = port.next();
    const { webSocket } = await port.webSocket();
    const { data } = await accepted;
    for (const part of ['on', 'e|tw']) webSocket.send(Buffer.from(part), { fin: false });
    webSocket.send(Buffer.from('o|thr'), { fin: true });
    webSocket.send(Buffer.alloc(0));
    webSocket.send(Buffer.from('ee|'));
    await until(() => Buffer.concat(data).toString() === 'one|two|three|');
  });

  test('a text message closes the connection, and nothing of it arrives [MQTT-6.0.0-1, MQTT5-6.0.0-1]', async () => {
    const port = await openPort(kind);
    const accepted = port.next();
    const client = await port.webSocket();
    const one = await accepted;
    client.webSocket.send('text');
    expect(await client.closed).toBe(1003);
    await until(() => one.closed === 1);
    expect(sizeOf(one.data)).toBe(0);
    expect(warnings(port)).toEqual([
      expect.stringMatching(
        /^LS_WEBSOCKET A client at 127\.0\.0\.1:\d+ violated MQTT over WebSocket.*a text message/,
      ),
    ]);
  });

  test('the bytes of a message arrive before its end, however long it is', async () => {
    const port = await openPort(kind);
    const accepted = port.next();
    const { carrier } = await port.webSocket();
    const { data } = await accepted;
    // The header of a binary frame of 1 TiB, with mask 0.
    carrier.write(Buffer.from('82ff000001000000000000000000', 'hex'));
    carrier.write(Buffer.alloc(LONG, 'x'));
    await until(() => sizeOf(data) === LONG);
    expect(Buffer.concat(data).equals(Buffer.alloc(LONG, 'x'))).toBe(true);
    expect(warnings(port)).toEqual([]);
  });

  test('a close frame is answered with its code, and what came before it arrives', async () => {
    const port = await openPort(kind);
    const accepted = port.next();
    const client = await port.webSocket();
    const one = await accepted;
    client.webSocket.send(Buffer.from('last'));
    client.webSocket.close(4001);
    expect(await client.closed).toBe(4001);
    await until(() => one.closed === 1);
    expect(String(Buffer.concat(one.data))).toBe('last');
    expect(warnings(port)).toEqual([]);
  });

  test('a ping is answered', async () => {
    const port = await openPort(kind);
    const { webSocket } = await port.webSocket();
    const answer = once(webSocket, 'pong');
    webSocket.ping('are you there');
    expect(String((await answer)[0])).toBe('are you there');
  });

  test('any origin may connect', async () => {
    const port = await openPort(kind);
    const accepted = port.next();
    const socket = await port.carrier();
    socket.write(upgrade({ Origin: 'https://example.net' }));
    await accepted;
  });
});

describe('what is refused has its answer, and costs its connection', () => {
  test.each([
    [
      'no sub-protocol',
      upgrade().replace(/Sec-WebSocket-Protocol.*\r\n/, ''),
      '400 Bad Request',
      'MQTT-6.0.0-3',
    ],
    [
      'another sub-protocol',
      upgrade({ 'Sec-WebSocket-Protocol': 'mqttv5, chat' }),
      '400 Bad Request',
      'MQTT-6.0.0-3',
    ],
    [
      'MQTT itself',
      '\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00',
      '400 Bad Request',
      'it sent data that is not HTTP',
    ],
    [
      'TLS where there is none',
      '\x16\x03\x01\x02\x00\x01',
      '400 Bad Request',
      'it uses TLS, but this port does not',
    ],
    [
      'headers without end',
      `GET /mqtt HTTP/1.1\r\nX: ${'y'.repeat(20_000)}`,
      '431 Request Header Fields Too Large',
      'headers',
    ],
  ])('%s', async (_, request, status, why) => {
    const port = await openPort(WS);
    const answer = await answerTo(await port.carrier(), request);
    expect(answer).toMatch(new RegExp(`^HTTP/1\\.1 ${status}\r\n`));
    expect(answer).toContain(why);
    expect(warnings(port)).toEqual([
      expect.stringMatching(/^LS_WEBSOCKET A client at 127\.0\.0\.1:\d+ violated MQTT over WebSocket/),
    ]);
    expect(port.heard).toEqual([]);
  });

  test.each([
    ['an ordinary request', 'GET /mqtt HTTP/1.1\r\nHost: localhost\r\n\r\n', '426 Upgrade Required'],
    [
      'one with a body',
      `POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n${'x'.repeat(100)}`,
      '426 Upgrade Required',
    ],
    ['a WebSocket of another version', upgrade({ 'Sec-WebSocket-Version': '7' }), '400 Bad Request'],
    ['a WebSocket without its key', upgrade().replace(/Sec-WebSocket-Key.*\r\n/, ''), '400 Bad Request'],
    ['a WebSocket with a body', upgrade({ 'Content-Length': '100' }), '400 Bad Request'],
    ['a WebSocket with chunks', upgrade({ 'Transfer-Encoding': 'chunked' }), '400 Bad Request'],
    [
      'a WebSocket behind another request',
      `GET / HTTP/1.1\r\nHost: a\r\n\r\n${upgrade()}`,
      '426 Upgrade Required',
    ],
    ['another upgrade', upgrade({ Upgrade: 'h2c' }), '400 Bad Request'],
  ])('%s, without a line', async (_, request, status) => {
    const port = await openPort(WS);
    expect(await answerTo(await port.carrier(), request)).toMatch(new RegExp(`^HTTP/1\\.1 ${status}\r\n`));
    expect(warnings(port)).toEqual([]);
    expect(port.heard).toEqual([]);
  });

  test('a listener with a path of its own accepts only that one, with any query', async () => {
    const port = await openPort(WS, { path: '/plant' });
    expect(await answerTo(await port.carrier(), upgrade())).toMatch(
      /^HTTP\/1\.1 404 [^]*is \/plant, not "\/mqtt"/,
    );
    expect(warnings(port)).toEqual([expect.stringMatching(/^LS_WEBSOCKET /)]);
    const accepted = port.next();
    await port.webSocket({ path: '/plant?token=1' });
    await accepted;
  });
});

test.each([
  ['headers without end', 'GET /mqtt HTTP/1.1\r\nX: ', '431'],
  ['another sub-protocol', upgrade({ 'Sec-WebSocket-Protocol': 'chat' }), '400'],
  ['a long body', `POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${LONG}\r\n\r\n`, '426'],
  ['an upgrade with a long body', upgrade({ Upgrade: 'h2c', 'Content-Length': `${LONG}` }), '400'],
  ['no HTTP', 'never heard of it\r\n', '400'],
])('the answer to %s comes whole, however much the client sends meanwhile', async (_, request, status) => {
  const port = await openPort(WS);
  const socket = await port.carrier();
  let failure: Error | null = null;
  socket.on('error', (error) => (failure = error));
  socket.write(request, 'latin1');
  expect(await answerTo(socket, 'y'.repeat(LONG))).toMatch(new RegExp(`^HTTP/1\\.1 ${status} [^]*\n$`));
  expect(failure).toBe(null);
});

test.each(['/', '/ws', '/mqtt/?token=1'])('a listener with the default path accepts %s', async (path) => {
  const port = await openPort(WS);
  const accepted = port.next();
  await port.webSocket({ path });
  await accepted;
});

test('a request that never ends is cut off by its time, however it trickles', async () => {
  const port = await openPort(WS, { handshakeTimeoutMs: 300 });
  const socket = await port.raw();
  const isStopped = closed(socket);
  const trickle = setInterval(() => socket.write('X: y\r\n'), 20);
  socket.write('GET /mqtt HTTP/1.1\r\n');
  await isStopped;
  clearInterval(trickle);
  expect(warnings(port)).toEqual([expect.stringContaining('LS_ARRIVAL_TIMEOUT')]);
});

test('the bytes that come with the request are the first of the stream', async () => {
  const port = await openPort(WS);
  const accepted = port.next();
  const socket = await port.raw();
  // A masked binary frame with mask 0.
  socket.write(
    Buffer.concat([Buffer.from(upgrade()), Buffer.from([0x82, 0x85, 0, 0, 0, 0]), Buffer.from('hello')]),
  );
  const { data } = await accepted;
  await until(() => Buffer.concat(data).toString() === 'hello');
});

test.each([
  ['an unmasked frame', Buffer.from([0x82, 0x01, 0x41])],
  ['a reserved operation', Buffer.from([0x83, 0x80, 0, 0, 0, 0])],
  ['a compressed frame', Buffer.from([0xc2, 0x80, 0, 0, 0, 0])],
])('%s closes the connection (RFC 6455 §5)', async (_, frame) => {
  const port = await openPort(WS);
  const client = await port.webSocket();
  await until(() => port.heard.length === 1);
  client.carrier.write(frame);
  expect(await client.closed).toBe(1002);
  await until(() => port.heard[0]?.closed === 1);
  expect(warnings(port)).toEqual([expect.stringContaining('LS_WEBSOCKET')]);
});

test('pings of a client that does not read take bounded memory, and the latest is answered when it reads again', async () => {
  const port = await openPort(WS);
  const accepted = port.next();
  const client = await port.webSocket();
  const { stream, data } = await accepted;
  client.pause();
  const ping = Buffer.concat([Buffer.from([0x89, 0xfd, 0, 0, 0, 0]), Buffer.alloc(125)]);
  client.carrier.write(Buffer.alloc(Math.ceil(LONG / ping.length) * ping.length, ping));
  client.webSocket.ping('latest');
  client.webSocket.send(Buffer.from('end'));
  await until(() => data.length > 0);
  expect(stream.backlog()).toBeLessThan(1024 * 1024);
  let answer = '';
  client.webSocket.on('pong', (payload) => (answer = String(payload)));
  client.resume();
  await until(() => answer === 'latest');
});
