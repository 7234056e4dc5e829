/**
 * Clients offer ten times the memory budget to a real pair, in each way that makes the server hold something for them.
 * Source: docs/reference/limits.md, "Memory for clients".
 *
 * @module-tag long
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { deflateSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { encodeCommand, wireFormatInfo } from '../../src/core/openwire/index.ts';
import * as mqttPackets from '../runtime/v5.ts';
import { textContent } from '../support/memory/openwire-client.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import { StompSocket } from '../support/processes/stomp-socket.ts';

const MIB = 1024 * 1024;
const BUDGET_MIB = 64;
const FULL = { destination: '/queue/full' };

async function mqttSocket(port: number, clientId: string): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  socket.write(mqttPackets.connect(clientId, { keepalive: 0 }));
  await once(socket, 'data');
  return socket;
}

/** Each resolves when the server has read what it offers, has refused it, or makes it wait. */
const WAYS: Record<string, (stomp: number, openwire: number, mqtt: number) => Promise<void>> = {
  'sends whose client has left': async (port) => {
    for (let n = 0; n < 5 * BUDGET_MIB; n += 1) {
      const script = await StompSocket.connect(port);
      script.write('SEND', FULL, 'x'.repeat(2 * MIB));
      script.socket.end();
      await script.until(() => false);
    }
  },
  'inflated bodies': async (_, port) => {
    const socket = connect(port, '127.0.0.1');
    onTestFinished(() => void socket.destroy());
    const content = deflateSync(textContent('x'.repeat(8 * MIB)));
    const connection = 'ID:compressed';
    socket.write(encodeCommand(wireFormatInfo(30_000)));
    socket.write(
      encodeCommand({ kind: 'ConnectionInfo', connectionId: { kind: 'ConnectionId', connection } }),
    );
    const count = (10 * BUDGET_MIB) / 8;
    for (let session = 0; session < count; session += 1) {
      const producerId = { kind: 'ProducerId', connection, session, value: 1 } as const;
      const destination = { kind: 'queue', name: 'full' } as const;
      socket.write(
        encodeCommand({
          kind: 'TextMessage',
          producerId,
          destination,
          content,
          isCompressed: true,
          responseRequired: true,
        }),
      );
    }
    let answers = '';
    socket.on('data', (bytes) => (answers += bytes.toString('latin1')));
    while (answers.split('unfinishedSizeMax').length <= count - BUDGET_MIB / 8) await once(socket, 'data');
  },
  'headers of subscriptions': async (port) => {
    const pad = 'x'.repeat(MIB / 8);
    for (let offered = 0; offered < 80 * BUDGET_MIB;) {
      const client = await StompSocket.connect(port);
      for (let id = 0; id < 64; id += 1, offered += 1)
        client.write('SUBSCRIBE', { id, destination: '/topic/t', pad });
      await client.ask('BEGIN', { transaction: 't' });
    }
  },
  'partly sent MQTT packets': async (_, __, port) => {
    const packet = mqttPackets.publish('t', 'x'.repeat(MIB - 100));
    for (let n = 0; n < 10 * BUDGET_MIB; n += 1) {
      const socket = await mqttSocket(port, `sender-${n}`);
      socket.write(packet.subarray(0, -1));
    }
  },
  'MQTT subscriptions': async (_, __, port) => {
    for (let n = 0; n < (10 * BUDGET_MIB) / 4; n += 1) {
      const socket = await mqttSocket(port, `reader-${n}`);
      for (let messageId = 1; messageId <= 80; messageId += 1) {
        const topics = Array.from(
          { length: 50 },
          (___, m) => `${n}-${messageId}-${m}${'/abcdefghi'.repeat(100)}`,
        );
        const subscriptions = topics.map((topic) => ({ topic, qos: 1 }) as const);
        socket.write(mqttPackets.bytesOf({ cmd: 'subscribe', messageId, subscriptions }));
        await once(socket, 'data');
      }
    }
  },
  'open transactions': async (port) => {
    for (let n = 0; n < (10 * BUDGET_MIB) / 4; n += 1) {
      const client = await StompSocket.connect(port);
      client.write('BEGIN', { transaction: 't' });
      await client.ask('SEND', { ...FULL, transaction: 't' }, 'x'.repeat(4 * MIB));
    }
  },
};

test.each(Object.keys(WAYS))('%s stay within the budget, and the status names their clients', async (way) => {
  const { pair, active, portsOf } = await listeningPair(
    ['stomp', 'openwire', 'mqtt'],
    [
      'mqtt.connectionRateMax=0',
      `amqp.unfinishedSizeMax=${BUDGET_MIB} MiB`,
      // The limit for subscriptions follows from the memory of the server.
      ...(way.includes('subscriptions') ? ['memory.sizeMax=512 MiB'] : []),
      'queues={full:{messagesMax: 1, whenFull: refuse}}',
    ],
  );
  const [stomp, openwire, mqtt] = (['stomp', 'openwire', 'mqtt'] as const).map(
    (kind) => portsOf(kind)[SERVERS.indexOf(active)],
  );
  const mibOf = (field: string): number =>
    Number(
      new RegExp(`${field}:\\s*(\\d+)`).exec(
        readFileSync(`/proc/${pair.server(active).pid}/status`, 'utf8'),
      )?.[1],
    ) / 1024;
  await (await StompSocket.connect(stomp)).ask('SEND', FULL, 'first');
  const before = mibOf('VmRSS');
  await WAYS[way](stomp, openwire, mqtt);
  const grown = mibOf('VmHWM') - before;
  console.log(`${way}: the server has grown by ${Math.round(grown)} MiB`);
  expect(grown).toBeLessThan(2 * BUDGET_MIB + 256);
  const { clientMemory } = await pair.client(active).get('/status', {});
  expect(clientMemory?.bytes).toBeGreaterThan(0.4 * BUDGET_MIB * MIB);
  expect(clientMemory?.holders.length).toBeGreaterThan(0);
});
