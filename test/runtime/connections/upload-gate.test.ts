/** Large messages that arrive together wait their turn. Source: docs/reference/limits.md, "Memory for clients". */
import { expect, test } from 'vitest';
import { ConnectionHarness, type MemoryClient } from '../../support/memory/connection-harness.ts';
import * as v5 from '../v5.ts';

const [POOL_BYTES, CHUNK_BYTES, STALL_MS] = [4_000_000, 65_536, 5_000];
const PACKET = v5.publish('t', 'x'.repeat(1_000_000), { messageId: 1 });
const ACCEPTED = ['puback #1 0x10'];

async function uploading(count: number) {
  const server = new ConnectionHarness({ stallTimeout: STALL_MS });
  await server.connections.open();
  server.proposals.commit();
  Object.assign(server.memory.amqp, { unfinishedSizeMax: POOL_BYTES });
  const clients = Array.from({ length: count }, (_, n) => v5.connected(server, `sender-${n}`));
  for (const client of clients)
    for (let at = 0; at < PACKET.length - 1; at += CHUNK_BYTES)
      client.send(PACKET.subarray(at, Math.min(at + CHUNK_BYTES, PACKET.length - 1)));
  let peak = 0;
  const run = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 10) {
      await server.clock.runUntil(() => false, 10);
      server.proposals.commit();
      peak = Math.max(peak, server.memory.bytes);
    }
  };
  await run(100);
  return { server, clients, run, peak: () => peak };
}

const finish = (client: MemoryClient): void => client.send(PACKET.subarray(-1));

test('uploads beyond the memory are not read until there is some, and none is refused', async () => {
  const { server, clients, run, peak } = await uploading(12);
  expect(clients.filter(({ isPaused }) => isPaused)).toHaveLength(10);
  const small = v5.connected(server, 'small');
  small.send(v5.publish('t', 'small', { messageId: 1 }));
  await run(10);
  expect(v5.receivedBy(small)).toEqual(ACCEPTED);
  clients.forEach(finish);
  await run(1_000);
  expect(clients.map(v5.receivedBy)).toEqual(clients.map(() => ACCEPTED));
  expect([peak() < POOL_BYTES, server.memory.bytes]).toEqual([true, 0]);
});

test('an upload without progress is ended, but not those that wait behind it', async () => {
  const { server, clients, run } = await uploading(4);
  clients.slice(2).forEach(finish);
  await run(STALL_MS + 1_000);
  expect(clients.map(v5.receivedBy)).toEqual([['disconnect 0x97'], ['disconnect 0x97'], ACCEPTED, ACCEPTED]);
  expect(server.lines.map(({ code }) => code)).toContain('LS_UPLOAD_STALLED');
});

test('an upload that holds up nobody may take its time', async () => {
  const { clients, run } = await uploading(1);
  await run(2 * STALL_MS);
  clients.forEach(finish);
  await run(10);
  expect(clients.map(v5.receivedBy)).toEqual([ACCEPTED]);
});

test("during a memory alarm, a producer's upload waits, also if it is the only one", async () => {
  const { server, run } = await uploading(0);
  const client = v5.connected(server, 'sender');
  server.connections.memoryAlarm.raise();
  client.send(PACKET.subarray(0, 2 * CHUNK_BYTES), PACKET.subarray(2 * CHUNK_BYTES));
  await run(2 * STALL_MS);
  expect([v5.receivedBy(client), server.memory.bytes <= 2 * CHUNK_BYTES]).toEqual([[], true]);
  server.connections.memoryAlarm.clear();
  await run(100);
  expect(v5.receivedBy(client)).toEqual(ACCEPTED);
});

test('an upload that the server holds up is not ended for its lack of progress', async () => {
  const { server, clients, run } = await uploading(4);
  server.proposals.isDiskBehind = true;
  clients.forEach(finish);
  await run(2 * STALL_MS);
  server.proposals.isDiskBehind = false;
  server.connections.checkBackpressure();
  await run(1_000);
  expect(clients.map(v5.receivedBy)).toEqual(clients.map(() => ACCEPTED));
});

test('an upload waits until there is free memory for its copies, and is ended if none comes', async () => {
  const { server, run } = await uploading(0);
  const { memoryAlarm } = server.connections;
  const upload = async (): Promise<MemoryClient> => {
    memoryAlarm.freeBytes = 2 * PACKET.length;
    const client = v5.connected(server, 'sender');
    for (let at = 0; at < PACKET.length; at += CHUNK_BYTES)
      client.send(PACKET.subarray(at, at + CHUNK_BYTES));
    await run(1_000);
    expect(v5.receivedBy(client)).toEqual([]);
    return client;
  };
  const first = await upload();
  memoryAlarm.freeBytes = 7 * PACKET.length;
  await run(100);
  expect(v5.receivedBy(first)).toEqual(ACCEPTED);
  const second = await upload();
  await run(STALL_MS);
  expect([v5.receivedBy(second), server.lines.at(-1)?.code]).toEqual([
    ['disconnect 0x97'],
    'LS_MEMORY_DISCONNECTED',
  ]);
});

test('as a last resort, the newest of many clients are disconnected, although none holds much by the count', async () => {
  const { server } = await uploading(0);
  const clients = Array.from({ length: 320 }, (_, n) => v5.connected(server, `device-${n}`));
  expect([false, true].map((isLastResort) => server.connections.disconnectLargest(1, isLastResort))).toEqual([
    0, 20,
  ]);
  expect(clients.findIndex(({ isOpen }) => !isOpen)).toBe(300);
});
