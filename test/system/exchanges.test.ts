/**
 * An operator works with exchanges and their messages on a real pair, and imports RabbitMQ's definitions. Source:
 * docs/operate/queues.md; docs/setup/from-other-brokers.md.
 *
 * @module-tag slow
 */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect } from 'amqplib';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS, shellSplit, type ServerName } from '../../src/base/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { ARCHIVE_SETTING, ArchiveUnderTest } from '../support/processes/archive-process.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { permission, rabbitUser } from '../support/samples/rabbitmq-definitions.ts';

async function channelAt(url: string) {
  const connection = await connect(url);
  connection.on('error', () => undefined);
  onTestFinished(() => connection.close().catch(() => undefined));
  return (await connection.createConfirmChannel()).on('error', () => undefined);
}

/** Returns a function that runs a command, checks its exit code, and returns its output. */
const operatorOf =
  (pair: PairUnderTest, on: ServerName, more: readonly string[] = []) =>
  async (line: string, code = 0): Promise<string> => {
    const [group, command, ...rest] = shellSplit(line) ?? [];
    const result = await pair.run(`${group} ${command} --on`, on, [...rest, ...more]);
    expect(result.code, result.output).toBe(code);
    expect(result.output).not.toContain('$exchange#');
    return result.output;
  };

/** A pair whose exchange `events` sends to the queues `orders` and `audit`, which a client has declared. */
async function withEvents(sets: readonly string[] = []) {
  const { pair, active, passive, urlsOf } = await listeningPair(['amqp'], sets);
  const channel = await channelAt(urlsOf('amqp')[SERVERS.indexOf(active)]);
  await channel.assertExchange('events', 'topic');
  for (const name of ['orders', 'audit']) {
    await channel.assertQueue(name, { maxPriority: 5 });
    await channel.bindQueue(name, 'events', 'order.#');
  }
  const publish = (body: string, key = 'order.new'): Promise<void> => {
    channel.publish('events', key, Buffer.from(body), { headers: { qty: 3 }, appId: 'shop' });
    return channel.waitForConfirms();
  };
  return { pair, active, channel, publish, lockstep: operatorOf(pair, passive) };
}

test('the commands show and change exchanges, bindings and the queues of clients', async () => {
  const { pair, active, channel, publish, lockstep } = await withEvents();
  expect(await lockstep('exchange create rest --type fanout --internal')).toBe(
    'created the fanout exchange rest',
  );
  await channel.assertExchange('rest', 'fanout', { internal: true });
  await lockstep('exchange bind events rest --to-exchange --key old');
  expect(await lockstep('exchange list')).toMatch(/^events +topic +3\nrest +fanout +0 +internal$/m);
  expect(await lockstep('exchange show events')).toBe(
    "events  topic; 3 bindings\nto queue     orders, key 'order.#'\nto queue     audit, key 'order.#'\nto exchange  rest, key old",
  );
  await lockstep("exchange unbind events audit --key 'order.#'");
  expect(await lockstep('exchange route events order.new')).toBe(
    'A message with this key would reach 1 queue.\n  orders',
  );
  await publish('lost', 'other');
  expect(
    await pair.client(active).proxy({ method: 'GET', path: '/metrics', query: {}, isText: true }, null),
  ).toMatch(/^lockstep_unrouted_total\S* 1$/m);

  await lockstep('queue set orders --message-ttl 1h');
  await channel.assertQueue('orders', { maxPriority: 5 });
  const shown = await lockstep('queue show orders');
  expect(shown).toContain("declared     durable, x-max-priority=5\nbound to     events, key 'order.#'");
  const { details } = JSON.parse(await lockstep('queue show orders --json'));
  expect(details).toMatchObject({ messageTtl: 3_600_000, prioritizedMessages: true, failuresMax: 0 });
  await channel.assertQueue('brief', { expires: 60_000 });
  expect(await lockstep('queue set brief --ready-max 5', 5)).toContain('queueSettings');
  expect(await lockstep('queue list')).toMatch(/^audit .*declared by a client$/m);
  expect(await lockstep('queue delete orders', 5)).toContain('It has 1 binding');
  await lockstep('queue delete orders --yes');
  expect(await lockstep('exchange delete events --yes')).toContain(
    'deleted the exchange events with 1 binding',
  );
  expect(await lockstep('exchange show events', 5)).toContain('there is no exchange events');
});

test(
  'a message that an operator moves, returns or imports keeps its exchange and key, and reaches one queue',
  { tags: ['long'] },
  async () => {
    const { pair, active, channel, publish, lockstep } = await withEvents();
    const api = pair.client(active);
    const { id } = await api.post('/watches', { type: 'start', filter: '$exchange/events' });
    await publish('pump');
    expect((await api.post('/watches', { type: 'read', id })).messages).toMatchObject([
      { topic: '$exchange/events' },
    ]);
    expect(await lockstep('queue browse orders')).toMatch(/exchange +events\nrouting key +order.new\n/);
    expect(await lockstep('queue find orders --text pump')).toContain('order.new');
    expect(await api.get('/topics')).toMatchObject({ topics: [] });
    const take = async (queue: string) => {
      const message = await channel.get(queue, { noAck: true });
      expect(message).toMatchObject({
        fields: { exchange: 'events', routingKey: 'order.new', messageCount: 0 },
        properties: { appId: 'shop', headers: { qty: 3 } },
        content: Buffer.from('pump'),
      });
    };
    const file = join(pair.home, 'orders.jsonl');
    await lockstep(`queue export orders --file ${file}`);
    await channel.assertQueue('timed', { messageTtl: 600_000 });
    const before = Date.now();
    await lockstep('queue move orders --to timed --all --yes');
    const { messages } = await api.post('/browse', { source: 'queue', name: 'timed' });
    expect(messages[0].at).toBeGreaterThanOrEqual(before);
    await take('timed');
    await lockstep(`queue import orders ${file}`);
    await take('orders');
    await take('audit');

    // Its dead-letter exchange is missing, so it goes to the dead letters of the queue.
    await channel.assertQueue('strict', { deadLetterExchange: 'retry' });
    await channel.bindQueue('strict', 'events', 'order.#');
    await publish('pump');
    channel.reject(await channel.get('strict'), false);
    await expect.poll(() => lockstep('queue show strict'), { timeout: 20_000 }).toContain('dead letter ');
    await lockstep('queue return strict --yes');
    await take('strict');
    await take('audit');

    await channel.assertExchange('retry', 'fanout');
    await channel.bindQueue('timed', 'retry', '');
    await publish('pump');
    channel.reject(await channel.get('strict'), false);
    await expect.poll(async () => (await channel.checkQueue('timed')).messageCount).toBe(1);
    await lockstep(`queue export timed --file ${file}.2`);
    await lockstep(`queue import strict ${file}.2`);
    const [first, copy] = [await channel.get('timed'), await channel.get('strict')];
    expect(copy.properties.headers['x-death']).toMatchObject([
      { queue: 'strict', exchange: 'events', count: 1 },
    ]);
    expect([copy.fields.exchange, copy.properties]).toEqual(['retry', first.properties]);
  },
);

test('dead letters stay visible after a client has deleted their queue', async () => {
  const { pair, active, channel, lockstep } = await withEvents();
  await channel.assertQueue('gone', { deadLetterExchange: 'missing', messageTtl: 1 });
  channel.sendToQueue('gone', Buffer.from('pump'));
  const rowOf = async () =>
    (await pair.client(active).get('/declared-queues', { name: 'gone', only: 'yes' })).queues[0];
  await expect.poll(rowOf, { timeout: 20_000 }).toMatchObject({ deadLetters: 1 });
  await channel.deleteQueue('gone');
  expect(await lockstep('queue list')).toMatch(/^DLQ.gone +1 /m);
  expect(await lockstep('queue browse DLQ.gone')).toMatch(/^JMSDestination +queue:\/\/gone$/m);
  expect(await lockstep('queue delete DLQ.gone --yes')).toContain('deleted DLQ.gone with 1 message');
});

test('the archive traces a message from an exchange, and replays it into one queue', async () => {
  const { pair, active, channel, lockstep } = await withEvents([ARCHIVE_SETTING]);
  const archive = await ArchiveUnderTest.start(pair);
  await archive.waitUntilCurrent();
  channel.publish('events', 'order.new', Buffer.from('pump'), { messageId: 'A-4711' });
  await channel.waitForConfirms();
  const undo = shellSplit(/archive replay (.*)/.exec(await lockstep('queue purge orders --yes'))?.[1] ?? '');
  await archive.waitUntilCurrent();
  const { output } = await archive.run('trace', 'A-4711');
  expect(output).toMatch(/ to exchange events\n[^]*queued in orders/);
  const target = ['--on', active, ...pair.settings(active).flatMap((set) => ['--set', set])];
  expect(await archive.run('replay', ...target, ...undo, '--yes')).toMatchObject({ code: 0 });
  for (const queue of ['orders', 'audit'])
    expect((await channel.get(queue)).fields).toMatchObject({
      exchange: 'events',
      routingKey: 'order.new',
      messageCount: 0,
    });
});

test('a forward of a queue sends a message from an exchange as one of that queue', async () => {
  const bodies: string[] = [];
  const receiver = createServer(async (request, response) => {
    bodies.push(Buffer.concat(await request.toArray()).toString());
    response.end();
  });
  const port = await freePorts(1);
  await new Promise<void>((resolve) => receiver.listen(port, '127.0.0.1', resolve));
  onTestFinished(() => void receiver.close());
  const { publish } = await withEvents([
    'forwards.out.from=$queue/audit',
    `forwards.out.to=http://127.0.0.1:${port}/in`,
  ]);
  await publish('pump');
  await expect.poll(() => bodies.join(), { timeout: 20_000 }).toContain('$queue/audit');
});

test("after an import, RabbitMQ's users have their passwords and rights, and their declarations agree", async () => {
  const [pair, port] = await Promise.all([freshPair(), freePorts(2)]);
  const [file, made] = [join(pair.home, 'definitions.json'), join(pair.home, 'made')];
  const vhost = 'billing';
  const queueArguments = {
    'x-queue-type': 'quorum',
    'x-dead-letter-exchange': 'dead',
    'x-delivery-limit': 3,
  };
  const definitions = {
    vhosts: [{ name: '/' }, { name: vhost }],
    users: [
      rabbitUser('ann', 'geheim ü'),
      rabbitUser('bob', 'second', 'sha512'),
      rabbitUser('eve', 'third', 'md5'),
    ],
    permissions: [permission('ann', vhost), permission('bob', vhost, '', '', '^in/'), permission('eve', '/')],
    policies: [{ vhost: '/', name: 'ttl', pattern: '.*', definition: { 'message-ttl': 60_000 } }],
    exchanges: [{ vhost, name: 'events', type: 'headers', arguments: { 'alternate-exchange': 'rest' } }],
    queues: [{ vhost, name: 'in/voices', arguments: queueArguments }],
    bindings: [
      { vhost, source: 'events', destination: 'in/voices', destination_type: 'queue', arguments: { n: 1 } },
    ],
  };
  await writeFile(file, JSON.stringify(definitions));
  const command = [pair.hosts.primary.main, 'import', 'rabbitmq', file, '--directory', made];
  const { stdout } = await promisify(execFile)(process.execPath, command, { env: pair.environment });
  expect(stdout).toContain('Then add 1 exchange, 1 queue and 1 binding:');
  pair.usesListenersOfProfile = true;
  for (const [n, name] of SERVERS.entries()) {
    pair.serverSettings[name].push(`listeners.amqp.port=${port + n}`);
    pair.start(name, ['--profile', made]);
  }
  const { active, passive } = await pair.waitUntilProtected();
  const added = await pair.run('access add', active, [join(made, 'access.yaml'), '--profile', made]);
  expect(added).toEqual({ code: 0, output: expect.stringMatching(/^Added: 3 users/) });
  const lockstep = operatorOf(pair, passive, ['--profile', made]);
  const add = `exchange add ${join(made, 'exchanges.json')}`;
  expect(await lockstep(add)).toBe('Added: 1 exchange, 1 queue and 1 binding.');
  expect(await lockstep(add)).toContain('Already there, and not changed: 3.');
  expect(JSON.parse(await lockstep('queue show billing/in%2Fvoices --json')).details.messageTtl).toBe(0);

  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  const login = (user: string, password: string, host = vhost) =>
    channelAt(
      `amqp://${user}:${encodeURIComponent(password)}@127.0.0.1:${port + SERVERS.indexOf(passive)}/${host}`,
    );
  const ann = await pair.until('a login', () => login('ann', 'geheim ü').catch(() => null));
  await ann.assertExchange('events', 'headers', { alternateExchange: 'rest' });
  await ann.assertQueue('in/voices', { arguments: queueArguments });
  await ann.bindQueue('in/voices', 'events', '', { n: 1 });
  ann.publish('events', '', Buffer.from('4711'), { headers: { n: 1 } });
  await ann.waitForConfirms();
  const bob = await login('bob', 'second');
  expect(await bob.get('in/voices', { noAck: true })).toMatchObject({ fields: { messageCount: 0 } });
  await expect(bob.deleteQueue('in/voices')).rejects.toThrow('403');
  await expect((await login('eve', 'third')).get('in/voices')).rejects.toThrow('403');
  await (await login('eve', 'third', '%2F')).assertQueue('own');
  await expect(login('bob', 'third')).rejects.toThrow('403');
  expect(await lockstep('exchange show billing/events')).toContain(
    'headers; 1 binding; alternate exchange billing/rest',
  );
});
