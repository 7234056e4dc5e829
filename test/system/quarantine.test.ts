/**
 * A restored pair acts on nothing until an operator ends its quarantine (rule Quarantine). Source:
 * docs/EMERGENCY.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';
import { expectEqualStores, startByForce } from './stores/open.ts';

const QUEUES = ['queues.orders.from=orders', 'queues.wills.from=wills', 'queues.junk.from=junk'];
/** Messages must not expire before the backup is taken, even on a busy machine. */
const BACKUP_MS = 20_000;

/** Stands for the systems of production, and notes the path of each request. */
async function production(): Promise<{ url: string; paths: Set<string>; connections: () => number }> {
  const paths = new Set<string>();
  let connections = 0;
  const server = createHttpServer((request, response) => {
    paths.add(request.url ?? '');
    request.resume().on('end', () => response.end());
  }).on('connection', () => (connections += 1));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    paths,
    connections: () => connections,
  };
}

const clientOf = (pair: PairUnderTest, name: ServerName, more = {}) =>
  connectAsync(
    `mqtt://127.0.0.1:${pair.ports[name].mqtt}`,
    { protocolVersion: 5, reconnectPeriod: 0, ...more },
    false,
  );

async function lengthsOn(pair: PairUnderTest, name: ServerName): Promise<Record<string, number>> {
  const { queues } = await pair.client(name).get('/declared-queues');
  return Object.fromEntries(queues.map((queue) => [queue.name, queue.messages]));
}

async function kill(pair: PairUnderTest, ...names: readonly ServerName[]): Promise<void> {
  for (const name of names) pair.server(name).kill('SIGKILL');
  await Promise.all(names.map((name) => pair.server(name).ended));
}

test('a restored pair acts on nothing, also after a restart and a takeover, until its quarantine ends', async () => {
  const first = await protectedPair([
    ...QUEUES,
    'queues.old.from=old',
    'forwards.erp={from: orders, to: "http://127.0.0.1:9/forward"}',
  ]);
  const will = { topic: 'wills', payload: 'gone', qos: 1 };
  const device = await clientOf(first.pair, first.active, { will, keepalive: 2 });
  for (const topic of ['orders', 'junk']) await device.publishAsync(topic, 'stays', { qos: 1 });
  expect(await first.pair.run('queue pause orders --on', first.active)).toMatchObject({ code: 0 });
  const file = join(first.pair.home, 'pair.backup');
  const times = join(first.pair.home, 'times.jsonl');
  const dueAt = Date.now() + BACKUP_MS;
  const at = new Date(dueAt).toISOString();
  await writeFile(times, `{"body": "a", "expiresAt": "${at}"}\n{"body": "b", "deliverAt": "${at}"}\n`);
  expect(await first.pair.run(`queue import orders ${times} --on`, first.active)).toMatchObject({ code: 0 });
  expect(await first.pair.run('backup --on', first.active, ['--output', file])).toMatchObject({ code: 0 });
  await kill(first.pair, ...SERVERS);

  const { url, paths, connections } = await production();
  const call = `fetch('${url}/service'); setInterval(() => 0, 1000)`;
  const pair = await freshPair([
    ...QUEUES,
    `forwards.erp={from: orders, to: "${url}/forward"}`,
    `triggers.all={on: order, webhook: {url: "${url}/trigger"}}`,
    `services.job.command=${JSON.stringify([process.execPath, '-e', call])}`,
  ]);
  expect(await pair.run('restore', 'primary', [file])).toMatchObject({ code: 0 });
  await pair.start('primary').line(/does not serve/);
  const forced = await pair.run('force-active', 'primary', ['--why', 'a rehearsal'], 'secondary is off\n');
  expect(forced).toMatchObject({ code: 0, output: expect.stringContaining('run lockstep quarantine end') });
  await kill(pair, 'primary');
  await pair.startBoth();
  await kill(pair, 'primary');
  await pair.waitForState('secondary', 'STANDALONE');
  pair.start('primary');
  await pair.waitUntilProtected();
  await pair.until('the times have passed', () => Promise.resolve(Date.now() > dueAt + 1_500 || null));

  await expect(clientOf(pair, 'secondary')).rejects.toThrow(/ECONNREFUSED/);
  const status = await pair.run('status --on', 'primary');
  expect(status).toMatchObject({
    code: 11,
    output: expect.stringMatching(/serving no clients[^]*quarantine/),
  });
  expect((await pair.client('secondary').get('/problems')).problems[0]).toMatchObject({
    text: expect.stringMatching(/^DOWN.*in quarantine/),
    todo: expect.stringContaining('lockstep quarantine end'),
  });
  for (const command of ['service list', 'service stop job', 'trigger list', 'trigger test all'])
    expect((await pair.run(`${command} --on`, 'primary')).output).toContain('off until the quarantine ends');
  expect(await pair.run('queue purge junk --yes --on', 'primary')).toMatchObject({ code: 0 });
  expect(await lengthsOn(pair, 'secondary')).toMatchObject({ orders: 3, wills: 0, junk: 0 });
  const unconfirmed = await pair.run('quarantine end --on', 'primary');
  expect(unconfirmed.code).toBe(5);
  for (const line of [
    /Expired.*1 message \("orders": 1\)/,
    /now due: 1 message \("orders": 1\)/,
    /1 will/,
    /Missing in the profile:\n.*"old"/,
    /forward erp, with 1 message to send\n.*service job\n.*trigger all/,
  ])
    expect(unconfirmed.output).toMatch(line);

  const squatter = createServer().listen(pair.ports.secondary.mqtt, '127.0.0.1');
  await once(squatter, 'listening');
  const refused = await pair.run('quarantine end --yes --on', 'primary');
  expect(refused).toMatchObject({ code: 5, output: expect.stringContaining('LS_QUARANTINE_PORTS') });
  await once(squatter.close(), 'close');

  expect(await pair.run('quarantine end --clients-only --yes --on', 'primary')).toMatchObject({ code: 0 });
  const client = await clientOf(pair, 'secondary');
  await expect
    .poll(() => lengthsOn(pair, 'secondary'), { timeout: 30_000 })
    .toMatchObject({ orders: 2, wills: 1 });
  const { problems } = await pair.client('secondary').get('/problems');
  expect(problems.flatMap(({ causes }) => causes)).toContain('quarantine');
  expect(connections()).toBe(0);

  expect(await pair.run('quarantine end --yes --on', 'primary')).toMatchObject({ code: 0 });
  expect(await pair.run('queue resume orders --on', 'primary')).toMatchObject({ code: 0 });
  await expect
    .poll(() => [...paths].sort(), { timeout: 30_000 })
    .toEqual(['/forward', '/service', '/trigger']);
  expect(client.connected).toBe(true);
  await client.endAsync();
  await kill(pair, ...SERVERS);
  const { active } = await pair.startBoth();
  expect(await pair.status(active)).not.toHaveProperty('quarantine');
  await expectEqualStores(pair);
});

test(
  'a damaged note of the restore skips no quarantine, which lists what the arguments of queues will remove',
  { tags: ['long'] },
  async () => {
    const first = await listeningPair(['amqp'], []);
    const connection = await connect(first.urlsOf('amqp')[SERVERS.indexOf(first.active)]);
    const channel = await connection.on('error', () => undefined).createConfirmChannel();
    const queues = {
      short: { messageTtl: BACKUP_MS },
      long: { messageTtl: 3_600_000 },
      idle: { expires: 3_600_000 },
    };
    for (const [name, options] of Object.entries({ ...queues, auto: { autoDelete: true } })) {
      await channel.assertQueue(name, options);
      channel.sendToQueue(name, Buffer.from(name));
    }
    await channel.consume('auto', () => undefined);
    await channel.waitForConfirms();
    const [file, dueAt] = [join(first.pair.home, 'pair.backup'), Date.now() + queues.short.messageTtl];
    expect(await first.pair.run('backup --on', first.active, ['--output', file])).toMatchObject({ code: 0 });
    await kill(first.pair, ...SERVERS);

    const pair = await freshPair();
    expect(await pair.run('restore', 'primary', [file])).toMatchObject({ code: 0 });
    const note = join(pair.storePath('primary'), 'restored.json');
    await writeFile(note, (await readFile(note, 'utf8')).replace('"seq":', '"seq":1'));
    await pair.start('primary').line(/does not serve/);
    await pair.run('force-active', 'primary', ['--why', 'a rehearsal'], 'secondary is off\n');
    await pair.until('the time has passed', () => Promise.resolve(Date.now() > dueAt + 1_500 || null));
    await expect(clientOf(pair, 'primary')).rejects.toThrow(/ECONNREFUSED/);
    const { output } = await pair.run('quarantine end --on', 'primary');
    expect(output).toMatch(/Expired.*1 message \("short": 1\)/);
    expect(output).toMatch(/within a minute: 1 message.*\("auto": 1\)/);
    expect(output).toMatch(/1 message in queues with x-expires \("idle": 1\)/);
  },
);

test(
  'in a quarantine, operators control forwards and servers, and not even the standby connects to other systems',
  { tags: ['long'] },
  async () => {
    const forwards = (url: string): string[] => [
      `forwards.erp={from: orders, to: "${url}/erp"}`,
      `forwards.mes={from: orders, to: "${url}/mes"}`,
    ];
    const first = await protectedPair([
      ...forwards('http://127.0.0.1:9'),
      'forwards.old={from: orders, to: "http://127.0.0.1:9"}',
    ]);
    const device = await clientOf(first.pair, first.active);
    for (const body of ['a', 'b']) await device.publishAsync('orders', body, { qos: 1 });
    await device.endAsync();
    const file = join(first.pair.home, 'pair.backup');
    expect(await first.pair.run('backup --on', first.active, ['--output', file])).toMatchObject({ code: 0 });
    await kill(first.pair, ...SERVERS);

    const { url, paths, connections } = await production();
    const pair = await freshPair([
      ...forwards(url),
      `triggers.all={on: order, webhook: {url: "${url}/trigger"}}`,
    ]);
    expect(await pair.run('restore', 'primary', [file])).toMatchObject({ code: 0 });
    await startByForce(pair, 'primary', []);
    const succeed = async (command: string, ...more: string[]): Promise<string> => {
      const result = await pair.run(command, 'primary', more);
      expect(result, result.output).toMatchObject({ code: 0 });
      return result.output;
    };
    await succeed('forward pause erp --why repeats --on');
    await succeed('forward skip mes --count 1 --yes --on');
    await succeed('forward end old --yes --on');
    await succeed('switchover --on');
    await pair.waitUntilProtected();
    expect((await pair.run('forward list --on', 'primary')).output).toMatch(
      /erp +paused by.*repeats[^]*mes +off until the quarantine ends/,
    );
    await succeed('stop', '--if-safe');
    await pair.server('primary').ended;
    pair.start('primary');
    await pair.waitUntilProtected();
    await expect(clientOf(pair, 'secondary')).rejects.toThrow(/ECONNREFUSED/);
    expect(connections()).toBe(0);

    await succeed('quarantine end --yes --on');
    await expect
      .poll(async () => (await pair.client('secondary').get('/forwards')).forwards)
      .toMatchObject([
        { name: 'erp', state: 'paused', waiting: 2 },
        { name: 'mes', waiting: 0, sent: 1, aside: 1 },
      ]);
    expect(paths).not.toContain('/erp');
  },
);

test('a store at the same entry as the backup gets the quarantine too, and the last release refuses the restored store', async () => {
  const { pair, active } = await protectedPair();
  const file = join(pair.home, 'pair.backup');
  expect(await pair.run('backup --on', active, ['--output', file])).toMatchObject({ code: 0 });
  await kill(pair, ...SERVERS);
  expect(await pair.run('restore', 'primary', [file, '--replace'])).toMatchObject({ code: 0 });
  const own = pair.hosts.primary;
  pair.hosts.primary = { ...own, main: await releasedProgram(LAST_RELEASE) };
  expect(await pair.start('primary').ended).not.toBe(0);
  pair.hosts.primary = own;
  await startByForce(pair, 'primary', []);
  await expect.poll(async () => (await pair.status('secondary'))?.quarantine?.allows).toBe('nothing');
  await expectEqualStores(pair);
});
