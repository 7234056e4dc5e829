/**
 * A pair forwards a backlog to brokers that keep the rules of AWS IoT Core and Azure Event Grid. The rules are copied from
 * the manuals of these services. Packets are read with mqtt-packet, so that none of the pair's code judges itself.
 */
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { generate, parser, type IPublishPacket, type Packet } from 'mqtt-packet';
import { expect, onTestFinished } from 'vitest';
import { freePort } from '../../support/free-ports.ts';
import { connect, connected } from '../../support/clients/mqtt-js.ts';
import { protectedPair } from '../../support/processes/traffic.ts';
import { waitUntilEmpty, asideOf, forwardsSetting, until } from './operations.ts';

const KIB = 1024;
/** The time until a cloud confirms a message. */
const RESPONSE_TIMEOUT_MS = 20;

type Rules = Readonly<{
  payloadMax: number;
  bytesPerSecond: number;
  bytesInFlight: number;
  connectMs: number;
  levelsMax: number;
}>;
const RULES: Readonly<Record<string, Rules>> = {
  'aws-iot': {
    payloadMax: 128 * KIB,
    bytesPerSecond: 512 * KIB,
    bytesInFlight: Infinity,
    connectMs: 990,
    levelsMax: 8,
  },
  'azure-event-grid': {
    payloadMax: 512 * KIB,
    bytesPerSecond: 1024 * KIB,
    bytesInFlight: 64 * KIB,
    connectMs: 990,
    levelsMax: 15,
  },
};

class Cloud {
  readonly #rules: Rules;
  /** The rules that were broken. It closes the connection each time. */
  readonly broken: string[] = [];
  #connectedAt = -Infinity;
  /** The first connection only ends earlier sessions. */
  hasSession = false;
  readonly taken = new Set<string>();

  constructor(rules: Rules) {
    this.#rules = rules;
  }

  serve(socket: Socket): void {
    const reader = parser();
    const say = (packet: Packet): unknown => socket.write(generate(packet, { protocolVersion: 5 }));
    const used = { since: performance.now(), messages: 0, bytes: 0, inFlight: new Map<number, number>() };
    socket.on('error', () => undefined).on('data', (bytes) => reader.parse(bytes));
    reader.on('packet', (packet) => {
      if (packet.cmd === 'connect') {
        if (performance.now() - this.#connectedAt < this.#rules.connectMs)
          this.broken.push('connections per second');
        this.#connectedAt = performance.now();
        this.hasSession ||= packet.clean === false;
        say({ cmd: 'connack', reasonCode: 0, sessionPresent: !packet.clean });
      }
      if (packet.cmd === 'pingreq') say({ cmd: 'pingresp' });
      if (packet.cmd !== 'publish' || socket.destroyed) return;
      const { messageId = 0, payload } = packet;
      used.messages += 1;
      used.bytes += payload.length;
      used.inFlight.set(messageId, payload.length);
      const broken = this.#brokenBy(packet, used);
      this.broken.push(...broken);
      if (broken.length > 0) return void socket.destroy();
      this.taken.add(payload.toString().trim());
      setTimeout(() => {
        used.inFlight.delete(messageId);
        say({ cmd: 'puback', messageId });
      }, RESPONSE_TIMEOUT_MS);
    });
  }

  /** Rates count from the start of the connection, so that it does not matter when this process gets to read. */
  #brokenBy(
    { qos, topic, payload }: IPublishPacket,
    used: Readonly<{ since: number; messages: number; bytes: number; inFlight: ReadonlyMap<number, number> }>,
  ): string[] {
    const { payloadMax, bytesPerSecond, bytesInFlight } = this.#rules;
    const seconds = 1 + (performance.now() - used.since) / 1000;
    const sizes = [...used.inFlight.values()];
    const kept = {
      QoS: qos === 1,
      'size of the payload': payload.length <= payloadMax,
      'size of the topic': Buffer.byteLength(topic) <= 256,
      'levels of the topic': topic.split('/').length <= this.#rules.levelsMax,
      'messages per second': used.messages <= 100 * seconds,
      'bytes per second': used.bytes <= bytesPerSecond * seconds,
      'messages in flight': sizes.length <= 100,
      'bytes in flight': sizes.length === 1 || sizes.reduce((a, b) => a + b) <= bytesInFlight,
    };
    return Object.entries(kept).flatMap(([rule, isKept]) => (isKept ? [] : [rule]));
  }
}

/** `seconds`: about so long the clouds need for the small messages, and again for the large ones. */
export async function strictClouds(seconds: number): Promise<void> {
  const clouds = await Promise.all(
    Object.entries(RULES).map(async ([dialect, rules]) => {
      const [cloud, port] = [new Cloud(rules), await freePort()];
      const server = createServer((socket) => cloud.serve(socket)).listen(port, '127.0.0.1');
      onTestFinished(() => void server.close());
      await once(server, 'listening');
      return {
        cloud,
        dialect,
        forward: { from: 'plant/#', to: `mqtt://127.0.0.1:${port}`, mqtt: { dialect } },
      };
    }),
  );
  const { pair, active } = await protectedPair([
    forwardsSetting(Object.fromEntries(clouds.map(({ dialect, forward }) => [dialect, forward]))),
  ]);
  await until(pair, 'durable sessions', () => clouds.every(({ cloud }) => cloud.hasSession));
  await waitUntilEmpty(pair);
  const client = connect(pair);
  onTestFinished(() => client.endAsync(true));
  await connected(client);
  const names = (kind: string, count: number): string[] =>
    Array.from({ length: count }, (_, n) => `${kind}${n}`);
  const [large, small] = [names('large', 10 * seconds), names('small', 100 * seconds)];
  const messages = [
    ...large.map((name) => ['plant/camera', name.padEnd(100 * KIB)]),
    [`plant${'/x'.repeat(15)}`, 'too deep'],
    [`plant/${'ü'.repeat(200)}`, 'too long in bytes'],
    ['plant/camera', 'too large'.padEnd(600 * KIB)],
    ...small.map((name) => ['plant/value', name]),
  ];
  const order = async (type: 'pause' | 'resume'): Promise<void> => {
    for (const { dialect: name } of clouds)
      await pair.client(active).post('/forwards', { type, name, why: 'a test' });
  };
  // The backlog is there when the connections begin.
  await order('pause');
  await Promise.all(
    messages.map(([topic = '', payload = '']) => client.publishAsync(topic, payload, { qos: 1 })),
  );
  await order('resume');
  await until(pair, 'the last message, or a broken rule', () =>
    clouds.every(({ cloud }) => cloud.broken.length > 0 || cloud.taken.has(small.at(-1) ?? '')),
  );
  for (const { cloud, dialect } of clouds) {
    expect(cloud.broken, dialect).toEqual([]);
    expect([...cloud.taken], dialect).toEqual([...large, ...small]);
  }
  expect(await asideOf(pair)).toEqual([3, 3]);
}
