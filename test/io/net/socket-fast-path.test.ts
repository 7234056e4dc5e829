/** The shortcuts work on this release of Node, and keep the order of bytes. Source: src/io/net/socket-fast-path.ts. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SocketStream } from '../../../src/io/net/index.ts';

async function connected() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay();
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => {
    client.destroy();
    server.close();
    socket.destroy();
  });
  const stream = new SocketStream(socket, { transport: 'tcp', remote: 'client', certificateName: null });
  const chunks: Buffer[] = [];
  const [ended, closed] = [vi.fn(), vi.fn()];
  stream.setHandlers({ data: (bytes) => void chunks.push(bytes), drained: vi.fn(), ended, closed });
  return { client, socket, stream, ended, closed, heard: () => Buffer.concat(chunks).toString() };
}

test("short packets pass without Node's streams, and a later read does not change an earlier one", async () => {
  const { client, socket, stream, heard } = await connected();
  const [push, write] = [vi.spyOn(socket, 'push'), vi.spyOn(socket, 'write')];
  let sent = '';
  for (const text of [
    'one',
    'x'.repeat(70_000),
    ...'abcdef'.split('').map((letter) => letter.repeat(2_000)),
  ]) {
    client.write(text);
    sent += text;
    await expect.poll(() => heard().length, { interval: 1 }).toBe(sent.length);
  }
  expect(heard()).toBe(sent);
  stream.write(Buffer.from('answer'));
  expect(String(await once(client, 'data'))).toBe('answer');
  expect([push.mock.calls.length, write.mock.calls.length]).toEqual([0, 0]);
});

test('what arrives during a pause comes before later bytes, and before the end', async () => {
  const { client, socket, stream, ended, heard } = await connected();
  stream.pause();
  client.write('early ');
  await expect.poll(() => socket.readableLength).toBe(6);
  expect(heard()).toBe('');
  client.end('late');
  stream.resume();
  await expect.poll(() => ended.mock.calls.length).toBe(1);
  expect(heard()).toBe('early late');
});

test('short packets keep their order when the buffers of the kernel fill up', async () => {
  const { client, stream } = await connected();
  const packets: Buffer[] = [];
  const send = async (): Promise<void> => {
    const packet = Buffer.alloc(1_999, `${packets.length} `);
    packets.push(packet);
    stream.write(packet);
    await nextTurn();
  };
  while (stream.backlog() < 100_000) await send();
  const chunks: Buffer[] = [];
  client.on('data', (bytes) => void chunks.push(bytes));
  for (let n = 0; n < 500; n += 1) await send();
  stream.end();
  await once(client, 'end');
  expect(Buffer.concat(chunks).equals(Buffer.concat(packets))).toBe(true);
});

test('a write to a connection that was reset closes the stream', async () => {
  const { client, socket, stream, closed } = await connected();
  // Only a write can notice the reset then.
  socket.pause();
  client.resetAndDestroy();
  await once(client, 'close');
  await expect
    .poll(() => {
      stream.write(Buffer.from('answer'));
      return closed.mock.calls.length;
    })
    .toBe(1);
});
