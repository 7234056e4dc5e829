/** The client of `lockstep pub`, `sub` and `drill`, with servers that are silent, wrong, busy or forgetful. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { generate, parser, type Packet } from 'mqtt-packet';
import { expect, onTestFinished, test } from 'vitest';
import { FailoverClient, type FailoverClientEvents, type ServerEndpoint } from '../../../src/client/index.ts';

const V5 = { protocolVersion: 5 };
type Answer = (packet: Packet, send: (packet: Packet) => void, socket: Socket) => void;

async function server(answer: Answer): Promise<ServerEndpoint> {
  const listener = createServer((socket) => {
    onTestFinished(() => void socket.destroy());
    const packets = parser(V5).on('packet', (packet) =>
      answer(packet, (reply) => socket.write(generate(reply, V5)), socket),
    );
    socket.on('data', (bytes) => packets.parse(bytes)).on('error', () => undefined);
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void listener.close());
  const { port } = listener.address() as AddressInfo;
  return { name: `server ${port}`, host: '127.0.0.1', port, tls: null, isBehindProxy: false };
}

const connack = (reasonCode = 0, sessionPresent = false): Packet => ({
  cmd: 'connack',
  reasonCode,
  sessionPresent,
});

/** Accepts everything, and records the payloads. */
const working =
  (got: string[] = []): Answer =>
  (packet, send) => {
    if (packet.cmd === 'connect') send(connack());
    if (packet.cmd === 'pingreq') send({ cmd: 'pingresp' });
    if (packet.cmd !== 'publish') return;
    got.push(String(packet.payload));
    send({ cmd: 'puback', messageId: packet.messageId ?? 0 });
  };

function clientOf(
  endpoints: readonly ServerEndpoint[],
  timeoutMs = Infinity,
  events: FailoverClientEvents = {},
): FailoverClient {
  const login = { clientId: 'c', user: null, keepsSession: false };
  const client = new FailoverClient(
    { ...login, endpoints, timeoutMs, suspectMs: 100, receiveMax: 10 },
    events,
  );
  onTestFinished(() => client.close(true));
  return client;
}

const publish = (client: FailoverClient, text: string): Promise<number> =>
  client.publish({ topic: 't', payload: Buffer.from(text), qos: 1, isRetained: false });

test.each<[string, Answer]>([
  ['says nothing', () => undefined],
  ['speaks HTTP', (_packet, _send, socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')],
  ['is busy', (_, send) => send(connack(0x89))],
  ['freezes after its CONNACK', ({ cmd }, send) => cmd === 'connect' && send(connack())],
  [
    'dies with messages in flight',
    ({ cmd }, send, socket) => (cmd === 'connect' ? send(connack()) : socket.destroy()),
  ],
])('if the first server %s, the second one gets all messages in order', async (_, first) => {
  const got: string[] = [];
  const client = clientOf([await server(first), await server(working(got))]);
  await Promise.all(['1', '2', '3'].map((text) => publish(client, text)));
  expect(got).toEqual(['1', '2', '3']);
});

test(
  'a server that answers pings but acknowledges nothing leads to the timeout',
  { tags: ['slow'] },
  async () => {
    const slow = await server((packet, ...rest) => packet.cmd !== 'publish' && working()(packet, ...rest));
    const client = clientOf([slow], 2_000);
    void publish(client, '1');
    await expect(client.failed).rejects.toThrow(`${slow.name} sends no acknowledgement`);
  },
);

test('a lost session is reported and subscribed again, and a second client with the ID ends this one', async () => {
  const lost: boolean[] = [];
  const forgetful = await server((packet, send, socket) => {
    if (packet.cmd !== 'subscribe') return working()(packet, send, socket);
    send({ cmd: 'suback', messageId: packet.messageId ?? 0, granted: [1] });
    send({ cmd: 'disconnect', reasonCode: lost.length === 1 ? 0x8b : 0x8e });
  });
  const client = clientOf([forgetful], Infinity, { connected: (_, isLost) => lost.push(isLost) });
  await client.subscribe(['t'], 1);
  await expect(client.failed).rejects.toThrow('session taken over');
  expect(lost).toEqual([false, true]);
});
