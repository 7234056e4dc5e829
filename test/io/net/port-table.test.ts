/** Detects whether a client port is free without opening it. Source: src/ports/listener.ts (look). */
import { createServer, type Server } from 'node:net';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { portsConflict, listeningPorts } from '../../../src/io/net/port-table.ts';
import { KINDS, portOf } from './listener-fixture.ts';
import { freshDirectory } from '../journal/disk-fixture.ts';

const HEAD = '  sl  local_address rem_address   st tx_queue rx_queue\n';
const row = (address: string, port: string, state: string): string =>
  `   0: ${address}:${port} 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000     0        0 1 1\n`;

async function listens(port: number, host: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy()).listen(port, host);
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return server;
}

test('the system’s tables tell who listens; who is connected only is not read', async () => {
  const directory = await freshDirectory();
  const [four, six] = [join(directory, 'tcp'), join(directory, 'tcp6')];
  const connections = row('0100007F', '0001', '01').repeat(2_000);
  await writeFile(four, HEAD + row('0100007F', '075B', '0A') + row('00000000', '22B3', '0A') + connections);
  await writeFile(
    six,
    HEAD +
      row('00000000000000000000000001000000', '075C', '0A') +
      row('0000000000000000FFFF00000200007F', '075D', '0A'),
  );
  expect(await listeningPorts([four, six])).toEqual([
    { address: '127.0.0.1', port: 1883 },
    { address: '0.0.0.0', port: 8883 },
    { address: '::1', port: 1884 },
    { address: '127.0.0.2', port: 1885 },
  ]);
  expect(await listeningPorts([four, join(directory, 'none')])).toHaveLength(2);
  expect(await listeningPorts([join(directory, 'none'), six])).toBeNull();
});

test.each([
  ['127.0.0.1', '127.0.0.1', true],
  ['127.0.0.1', '127.0.0.2', false],
  ['127.0.0.1', '0.0.0.0', true],
  ['0.0.0.0', '127.0.0.1', true],
  ['127.0.0.1', '::', true],
  ['::', '127.0.0.1', true],
  ['::1', '0.0.0.0', false],
  ['::1', '::', true],
])('of two that want the same port at %s and %s one is refused: %s', (one, other, is) => {
  expect(portsConflict({ address: one, port: 1 }, { address: other, port: 1 })).toBe(is);
  expect(portsConflict({ address: one, port: 1 }, { address: other, port: 2 })).toBe(false);
});

test.runIf(process.platform === 'linux')(
  'a listener sees who has taken its port, and does not open it for that',
  async () => {
    const under = await portOf(KINDS[0] ?? expect.fail());
    await under.listener.bind();
    const { port } = under;
    expect(await under.listener.checkPort()).toMatchObject({ isMet: true, value: 'open' });
    await under.listener.close();

    const own = await portOf(KINDS[0] ?? expect.fail(), { port });
    await own.listener.bind();
    await own.listener.close();
    expect(await own.listener.checkPort()).toMatchObject({ isMet: true, value: 'free' });
    for (const host of ['127.0.0.1', '0.0.0.0', '::']) {
      const other = await listens(port, host);
      const sight = await own.listener.checkPort();
      expect(sight).toMatchObject({ isMet: false, value: 'taken' });
      expect(sight.why).toContain(`127.0.0.1:${port} is already in use by another program`);
      expect(sight.remedy).toContain('listeners.mqtt.port');
      await expect(own.listener.bind()).rejects.toMatchObject({ code: 'LS_PORT_BUSY' });
      expect(await own.listener.checkPort()).toEqual(sight);
      other.close();
      await once(other, 'close');
    }
    expect(await own.listener.checkPort()).toMatchObject({ isMet: true, value: 'free' });

    // The server becomes active while the check reads the table.
    const [during] = await Promise.all([own.listener.checkPort(), own.listener.bind()]);
    expect(during).toMatchObject({ isMet: true, value: 'open' });
  },
);
