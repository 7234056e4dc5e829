/**
 * Traces the messages of real clients through the kill of the active server, of the reader and of the archive. Source: docs/operate/trace.md.
 *
 * @module-tag integration
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdir, truncate } from 'node:fs/promises';
import { connectAsync } from 'mqtt';
import rhea from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { readTimelines } from '../../src/archive/index.ts';
import { otherServer, SERVERS } from '../../src/base/index.ts';
import { ARCHIVE_SETTING, ArchiveUnderTest } from '../support/processes/archive-process.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import { StompSocket } from '../support/processes/stomp-socket.ts';

test('says what became of an order, while the archive runs and after it was killed', async () => {
  const { pair, active, portsOf } = await listeningPair(['amqp', 'stomp'], [ARCHIVE_SETTING]);
  const flags = ['--trace-properties', 'orderId'];
  const archive = await ArchiveUnderTest.start(pair, ...flags);
  const portOf = (listener: string, server: string): number => portsOf(listener)[SERVERS.indexOf(server)];
  const story = async (id: string): Promise<string[]> => {
    const { messages } = JSON.parse((await archive.run('trace', id, '--json')).output);
    return messages.flatMap(({ events }) =>
      events.map(({ type, by }) => [type, by?.name, by?.protocol].filter(Boolean).join(' ')),
    );
  };

  const shop = await StompSocket.connect(portOf('stomp', active), {
    'accept-version': '1.2',
    'client-id': 'shop',
  });
  await shop.ask('SEND', { destination: '/queue/orders', persistent: 'true', orderId: 4711 }, 'a secret');
  const first = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`, {
    clientId: 'billing-1',
    reconnectPeriod: 0,
  });
  onTestFinished(() => void first.end(true));
  // It never acknowledges.
  first.on('error', () => undefined).handleMessage = () => undefined;
  first.subscribe('$queue/orders', { qos: 1 });
  const before = ['sent shop stomp', 'queued', 'delivered billing-1 mqtt'];
  await expect.poll(() => story('4711')).toEqual([...before, 'waiting']);

  pair.server(active).kill('SIGKILL');
  const reader = execFileSync('pgrep', ['-P', String(archive.process.pid), '-f', 'indexNew'], {
    encoding: 'utf8',
  });
  process.kill(Number(reader), 'SIGKILL');
  await archive.process.line(/LS_ARCHIVE_INDEX/);
  const next = otherServer(active);
  await pair.waitForState(next, 'STANDALONE');
  const second = rhea
    .create_container({ id: 'billing-2' })
    .connect({ host: '127.0.0.1', port: portOf('amqp', next) });
  onTestFinished(() => void second.on('disconnected', () => undefined).close());
  const [{ delivery }] = await once(second.open_receiver({ source: 'orders', autoaccept: false }), 'message');
  delivery.reject({ condition: 'app:bad', description: 'no such customer' });
  const rejected = [
    ...before,
    'takeover',
    'delivered billing-2 amqp',
    'rejected billing-2 amqp',
    'deadLetter',
  ];
  await expect.poll(() => story('4711')).toEqual([...rejected, 'waiting']);

  await pair
    .client(next, 'ann')
    .post('/declared-queues', { type: 'purge', name: 'orders', deadLetters: true });
  await archive.waitUntilCurrent();
  const whole = await story('4711');
  expect(whole).toEqual([...rejected, expect.stringMatching(/^purged .*ann/)]);
  const { output } = await archive.run('trace', '4711');
  expect(output).toMatch(/orderId 4711[^]*no such customer/);
  expect(output).not.toContain('a secret');
  expect((await archive.run('trace', '--anywhere', 'secret', '--body')).output).toContain('a secret');

  const damage = async (): Promise<void> => {
    for (const { path } of (await readTimelines(archive.directory))[0].indexes) await truncate(path, 3);
  };
  await damage();
  await expect.poll(() => story('4711')).toEqual(whole);
  await archive.end('SIGKILL');
  await damage();
  expect(await story('4711')).toEqual(whole);
  archive.serve(...flags);
  await archive.waitUntilCurrent();
  expect(await archive.end('SIGTERM')).toBe(0);
  expect((await readdir(archive.directory)).filter((name) => name.includes('.new'))).toEqual([]);
}, 120_000);
