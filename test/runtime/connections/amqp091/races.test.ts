/** Methods of AMQP 0-9-1 that meet a waiting message, a pending change or a switchover. Source: docs/clients/rabbitmq.md. */
import { expect, test } from 'vitest';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { bind, declare, exchange, RabbitClient, table } from '../../../support/memory/rabbit-client.ts';
import { addSmallQueue } from '../jms/small-queue.ts';

const get = (queue: string, noAck = false) => ({ name: 'basic.get', queue, noAck }) as const;
const consume = (queue: string) => ({ name: 'basic.consume', queue, consumerTag: queue }) as const;

/** The queue `small` has space for one message. */
async function connected(hasConfirms = true) {
  const pair = await AmqpPair.start({ amqp: { transactionTimeout: 2_000 } });
  await addSmallQueue(pair, 1);
  return { pair, client: await RabbitClient.connect(pair, {}, hasConfirms) };
}

test.each([
  [{ name: 'connection.close' }, 0],
  [{ name: 'channel.close' }, 0],
  [{ name: 'channel.close' }, 400],
  [{ name: 'queue.declare', queue: 'missing', isPassive: true }, 0],
] as const)('%j fails if a message before it finds no space in time (%d ms later)', async (method, ms) => {
  const { client } = await connected(false);
  for (const body of ['a', 'b']) client.publish('', 'small', body);
  if (ms > 0) await client.answers(ms);
  client.write(method);
  expect((await client.answers(6_000)).find((line) => line.includes('close'))).toMatch(/close 506$/);
});

test.each([
  ['connection.close', ['connection.close 406']],
  ['channel.close', ['channel.close 406', 'channel.close-ok']],
] as const)('%s fails if a message before it is refused', async (name, answers) => {
  const { client } = await connected(false);
  await client.call(declare('tiny', { 'x-max-length-bytes': 500, 'x-overflow': 'reject-publish' }));
  client.publish('', 'small', 'first');
  client.publish('', 'tiny', 'x'.repeat(1000));
  expect(await client.call({ name })).toEqual(answers);
});

test('a message stays if its requeue crosses the close of a switchover', async () => {
  const { pair, client } = await connected(false);
  await client.call(declare('q'));
  for (const body of ['one', 'two']) client.publish('', 'q', body);
  await client.call(consume('q'));
  client.onCommand = ({ method }) => {
    if (method.name === 'connection.close')
      client.write(
        { name: 'basic.nack', tag: 1, requeue: true },
        { name: 'basic.ack', tag: 2, isMultiple: true },
      );
  };
  await pair.takeOver('switchover');
  expect(pair.lengthOf('q')).toBe(1);
});

test('an auto-delete queue stays if the sweep runs while a switchover collects the last sends', async () => {
  const { pair, client } = await connected(false);
  await client.call(declare('auto', {}, { isAutoDelete: true }), consume('auto'));
  client.publish('', 'auto', 'kept');
  await pair.run(65_000);
  // Its commit waits for space, which keeps the switchover collecting.
  const slow = await RabbitClient.connect(pair, {}, false);
  slow.publish('', 'small', 'a');
  await slow.call({ name: 'tx.select' });
  slow.publish('', 'small', 'b');
  await slow.call({ name: 'tx.commit' });
  const { broker, destinations } = pair.server;
  client.onCommand = () =>
    void pair.clock.after(50, () => destinations.declarations.lifetimes.check(broker.queues.get('auto')));
  await pair.takeOver('switchover');
  expect(pair.lengthOf('auto')).toBe(1);
});

test.each(['quorum', 'classic'])(
  'a get that follows a requeue at once is answered by a %s queue',
  async (type) => {
    const { client } = await connected(false);
    await client.call(declare('q', { 'x-queue-type': type }));
    client.publish('', 'q', 'a');
    await client.call(get('q'));
    client.socket.send(client.framesOf({ name: 'basic.nack', tag: 1, requeue: true }, get('q')));
    expect(await client.answers()).toEqual(['basic.get-ok a']);
  },
);

test('an auto-delete exchange can be declared again right after a cancel', async () => {
  const { client } = await connected();
  const all = [
    { ...exchange('x'), isAutoDelete: true },
    declare('q', {}, { isAutoDelete: true }),
    bind('q', 'x'),
  ];
  await client.call(...all, consume('q'));
  expect(await client.try({ name: 'basic.cancel', consumerTag: 'q' }, ...all)).toBe('queue.bind-ok');
});

test('an unbind does not overtake a message that waits for space', async () => {
  const { pair, client } = await connected();
  await client.call(exchange('x'), declare('q'), bind('q', 'x'));
  for (const body of ['a', 'b']) client.publish('', 'small', body);
  client.publish('x', '', 'c');
  await client.call({ name: 'queue.unbind', queue: 'q', exchange: 'x' });
  await (await RabbitClient.connect(pair)).call(get('small', true));
  expect([(await client.answers()).at(-1), pair.lengthOf('q')]).toEqual(['queue.unbind-ok', 1]);
});

test('a queue that was created on first use lasts once a program has declared it', async () => {
  const { pair, client } = await connected();
  await pair.fill('jobs', 'from JMS');
  expect(await client.call(declare('jobs'), declare('jobs'))).toEqual([
    'queue.declare-ok',
    'queue.declare-ok',
  ]);
  await pair.takeOver('crash');
  expect([pair.server.broker.queues.get('jobs')?.origin, pair.lengthOf('jobs')]).toEqual(['client', 1]);
});

test('a message that is published again with its headers is no duplicate', async () => {
  const { pair, client } = await connected();
  await client.call(declare('q'));
  for (const body of ['job', 'retry'])
    client.publish('', 'q', body, { headers: table({ _AMQ_DUPL_ID: 'order-1' }) });
  await client.answers();
  expect(pair.lengthOf('q')).toBe(2);
});

test('dead letters outlast their queue, and no exclusive queue takes them over', async () => {
  const { pair, client } = await connected();
  await client.call(declare('q', { 'x-dead-letter-exchange': 'missing' }));
  client.publish('', 'q', 'a');
  await client.call(get('q'), { name: 'basic.reject', tag: 1 });
  expect(await client.try({ name: 'queue.delete', queue: 'q', ifEmpty: true })).toBe('queue.delete-ok');
  expect(await client.try(declare('q', {}, { isExclusive: true }))).toMatch('channel.close');
  await client.call({ name: 'connection.close' });
  expect(pair.lengthOf('DLQ.q')).toBe(1);
});

test('a circle of dead letters through a fanout exchange ends after two rounds', async () => {
  const { pair, client } = await connected();
  const names = [...'abcdefg'];
  const terms = { 'x-message-ttl': 1, 'x-dead-letter-exchange': 'x' };
  client.write(exchange('x'), ...names.flatMap((name) => [declare(name, terms), bind(name, 'x')]));
  client.publish('x', '', 'one');
  await client.answers(4_000);
  expect(names.map((name) => pair.lengthOf(`DLQ.${name}`))).toEqual(names.map(() => 6));
});
