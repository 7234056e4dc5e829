/**
 * The programs in examples/ send and receive, before and after a kill -9. Source: examples/README.md.
 *
 * @module-tag slow
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import rhea, { type EventContext } from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { pythonWithPaho, pythonWithProton } from '../support/machines/tools.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const example = (name: string): string => join(projectDirectory, 'examples', name);

/** The secondary is active, so that each program must pass over the first address, and return to it. */
async function startPair() {
  const pair = await freshPair(['listeners.amqp.enabled=true']);
  const first = await freePorts(2);
  for (const [n, name] of SERVERS.entries())
    pair.serverSettings[name].push(`listeners.amqp.port=${first + n}`);
  const { active } = await pair.startBoth();
  if (active === 'primary') expect((await pair.run('switchover', active)).code).toBe(0);
  expect((await pair.waitUntilProtected()).active).toBe('secondary');
  const publish = async (server: ServerName, ...words: string[]): Promise<void> => {
    const args = pair.arguments('pub --on', server, ['--text', ...words]);
    const command = new ClientProcess([process.execPath, ...args], pair.environment);
    expect(await command.ended, command.stderr).toBe(0);
  };
  const failOver = async (): Promise<void> => {
    pair.server('secondary').kill('SIGKILL');
    await pair.waitForState('primary', 'STANDALONE');
  };
  const mqtt = SERVERS.map((name) => `127.0.0.1:${pair.ports[name].mqtt}`);
  return { pair, publish, failOver, mqtt, amqp: SERVERS.map((_, n) => `127.0.0.1:${first + n}`) };
}

type Program = Readonly<{ command: readonly string[]; name: string; queue?: string }>;

async function runThroughFailover(programs: readonly Program[]): Promise<void> {
  const { publish, failOver, mqtt, amqp } = await startPair();
  const running = programs.map(({ command, name, queue }) => ({
    client: new ClientProcess([...command, ...(queue === undefined ? mqtt : amqp)]),
    name,
    topic: queue === undefined ? 'plant/valve' : `$queue/${queue}`,
  }));
  for (const { client, name } of running) await client.waitForLine(`hello from ${name}`);
  await failOver();
  for (const { topic } of running) await publish('primary', topic, 'größer');
  for (const { client } of running) await client.waitForLine('größer');
}

test('MQTT.js and rhea', () =>
  runThroughFailover([
    { command: [process.execPath, example('mqtt-js.mjs')], name: 'MQTT.js' },
    { command: [process.execPath, example('rhea.mjs')], name: 'rhea', queue: 'jobs' },
  ]));

test('Paho and Proton for Python', { tags: ['integration'] }, () =>
  runThroughFailover([
    { command: [pythonWithPaho(), example('paho-python.py')], name: 'Paho for Python' },
    { command: [pythonWithProton(), example('proton-python.py')], name: 'Proton', queue: 'reports' },
  ]),
);

test('Paho for C', { tags: ['long'] }, async () => {
  const program = join(await scratchDirectory('example'), 'paho-c');
  execFileSync('cc', [example('paho-c.c'), '-o', program, '-lpaho-mqtt3a']);
  await runThroughFailover([{ command: [program], name: 'Paho for C' }]);
});

test('Qpid JMS, which gets typed text as a string', { tags: ['integration'] }, async (context) => {
  const libraries = example('jms/target/dependency');
  if (!existsSync(libraries)) return context.skip('the libraries are missing: see examples/README.md');
  const { publish, failOver, amqp } = await startPair();
  const url = `failover:(${amqp.map((one) => `amqp://${one}`).join(',')})?failover.maxReconnectDelay=200`;
  const hello = async (): Promise<string[]> => {
    const client = new ClientProcess(['java', '-cp', join(libraries, '*'), example('jms/Hello.java'), url]);
    expect(await client.ended, client.stderr).toBe(0);
    return client.lines;
  };
  expect(await hello()).toEqual(['three pumps']);
  await publish('secondary', '$queue/orders', 'typed');
  await failOver();
  expect(await hello()).toEqual(['typed']);
});

test('the page on JMS shows its example as it is', () => {
  const page = readFileSync(join(projectDirectory, 'docs/clients/jms.md'), 'utf8');
  expect(page).toContain(readFileSync(example('jms/Hello.java'), 'utf8'));
});

test(
  'pub --text gives a message the content type that makes it a TextMessage',
  { tags: ['long'] },
  async () => {
    const { pair, publish, amqp } = await startPair();
    const [host, port] = amqp[1]?.split(':') ?? [];
    const connection = rhea.create_container().connect({ host, port: Number(port), reconnect: false });
    onTestFinished(() => connection.close());
    connection.on('disconnected', () => undefined);
    const types: unknown[] = [];
    const receiver = connection.open_receiver('orders');
    receiver.on('message', ({ message }: EventContext) => types.push(message?.content_type ?? 'none'));
    await once(receiver, 'receiver_open');
    await publish('secondary', '$queue/orders', 'over MQTT');
    await publish('secondary', '$queue/orders', 'over the API', '--operator');
    expect((await pair.run('pub --on', 'secondary', ['$queue/orders', 'bytes'])).code).toBe(0);
    const latin1 = join(pair.home, 'order.txt');
    writeFileSync(latin1, 'größer', 'latin1');
    const refused = await pair.run('pub --on', 'secondary', ['--text', '$queue/orders', '-f', latin1]);
    expect(refused).toMatchObject({ code: 2, output: expect.stringContaining('it is not UTF-8') });
    await expect.poll(() => types).toEqual(['text/plain;charset=utf-8', 'text/plain;charset=utf-8', 'none']);
  },
);
