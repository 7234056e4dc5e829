/** What AMQP 0-9-1 clients are promised, on a simulated pair. Source: docs/clients/rabbitmq.md. */
import { expect, test } from 'vitest';
import { valueJson } from '../../../../src/core/amqp/index.ts';
import { defaultMqtt } from '../../../../src/verify/simulator/pair/sim-pair.ts';
import { CURRENT_RELEASE, PREVIOUS_RELEASE } from '../../../../src/verify/simulator/pair/sim-release.ts';
import { AmqpPair, textMessage } from '../../../support/memory/amqp-pair.ts';
import { bind, declare, exchange, RabbitClient, table } from '../../../support/memory/rabbit-client.ts';
import { StompClient, frame } from '../../../support/memory/stomp-client.ts';
import { addSmallQueue } from '../jms/small-queue.ts';

const get = (queue: string, noAck = false) => ({ name: 'basic.get', queue, noAck }) as const;
const consume = (queue: string) => ({ name: 'basic.consume', queue, consumerTag: queue }) as const;
const toQueue = (key: string) => ({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': key });

async function connected(hasConfirms = true) {
  const pair = await AmqpPair.start();
  return { pair, client: await RabbitClient.connect(pair, {}, hasConfirms) };
}

test('a confirmed message is in all its queues after a takeover, and so are the bindings (Ack)', async () => {
  const { pair, client } = await connected();
  await client.call(
    exchange('x', 'topic'),
    declare('a'),
    declare('b'),
    bind('a', 'x', '#'),
    bind('b', 'x', '*.b'),
  );
  client.publish('x', 'a.b', 'one');
  await pair.until(() => client.received.at(-1)?.method.name === 'basic.ack', 1_000);
  await pair.takeOver('crash');
  const next = await RabbitClient.connect(pair);
  next.publish('x', 'c', 'two');
  expect(await next.answers()).toEqual(['basic.ack 1']);
  expect([pair.lengthOf('a'), pair.lengthOf('b')]).toEqual([2, 1]);
});

test('close-ok follows the commit of messages without confirms (Ack)', async () => {
  const { pair, client } = await connected(false);
  await client.call(declare('q'));
  for (let n = 0; n < 20; n += 1) client.publish('', 'q', `${n}`);
  client.write({ name: 'connection.close' });
  await pair.until(() => client.received.at(-1)?.method.name === 'connection.close-ok', 1_000);
  await pair.takeOver('crash');
  expect(pair.lengthOf('q')).toBe(20);
});

test('a switchover stores what arrives without confirms until the client has noticed its close', async () => {
  const { pair, client } = await connected(false);
  await client.call(declare('q'));
  client.publish('', 'q', 'first');
  await client.answers();
  let sent = 1;
  const send = (): void => {
    if (client.isEnded) return;
    client.publish('', 'q', `${(sent += 1)}`);
    pair.clock.after(1, send);
  };
  send();
  await pair.takeOver('switchover');
  expect(await client.answers()).toEqual(['connection.close 320']);
  expect(pair.lengthOf('q')).toBe(sent);
});

test('a message waits for a full queue, reaches no other one meanwhile, and its publisher is told', async () => {
  const { pair, client } = await connected();
  await addSmallQueue(pair, 1);
  await client.call(exchange('x'), declare('other'), bind('small', 'x'), bind('other', 'x'));
  for (const body of ['a', 'b']) client.publish('x', '', body);
  expect((await client.answers()).sort()).toEqual(['basic.ack 1', 'connection.blocked']);
  expect(pair.lengthOf('other')).toBe(1);
  expect((await client.call(get('small', true))).sort()).toEqual([
    'basic.ack 2',
    'basic.get-ok a',
    'connection.unblocked',
  ]);
  expect([pair.lengthOf('small'), pair.lengthOf('other')]).toEqual([1, 2]);
});

test('reject-publish refuses for all queues: with a nack, by a rollback, or without confirms by waiting', async () => {
  const { pair, client } = await connected();
  const one = declare('one', { 'x-max-length': 1, 'x-overflow': 'reject-publish' });
  await client.call(exchange('x'), one, declare('other'), bind('one', 'x'), bind('other', 'x'));
  for (const body of ['a', 'b']) client.publish('x', '', body);
  expect(await client.answers()).toEqual(['basic.ack 1', 'basic.nack 2']);
  const transacted = await RabbitClient.connect(pair, {}, false);
  transacted.write({ name: 'tx.select' });
  transacted.publish('', 'other', 'c');
  transacted.publish('x', '', 'd');
  expect(await transacted.try({ name: 'tx.commit' })).toBe('channel.close 406');
  const unconfirmed = await RabbitClient.connect(pair, {}, false);
  unconfirmed.publish('x', '', 'e');
  expect(await unconfirmed.answers()).toEqual(['connection.blocked']);
  expect([pair.lengthOf('one'), pair.lengthOf('other')]).toEqual([1, 1]);
  await client.call(get('one', true));
  expect([pair.lengthOf('one'), pair.lengthOf('other')]).toEqual([1, 2]);
});

test.each([
  ['is missing', { 'x-dead-letter-exchange': 'missing' }],
  ['matches nothing', toQueue('missing')],
  ['leads in a circle', toQueue('q')],
])('a dead letter goes to DLQ.<name> if its exchange %s', async (_, terms) => {
  const { pair, client } = await connected();
  await client.call(declare('q', { ...terms, 'x-message-ttl': 50 }));
  client.publish('', 'q', 'a');
  await client.answers();
  expect([pair.lengthOf('q'), pair.lengthOf('DLQ.q')]).toEqual([0, 1]);
});

test('a dead letter overfills its target, and its history replaces what the client has written', async () => {
  const { pair, client } = await connected();
  await addSmallQueue(pair, 1);
  await client.call(declare('q', toQueue('small')));
  client.publish('', 'small', 'old');
  client.publish('', 'q', 'a', { headers: table({ 'x-death': 'forged', own: 1 }), expiration: '60000' });
  await client.call(get('q'), { name: 'basic.reject', tag: 1 });
  expect(pair.lengthOf('small')).toBe(2);
  await client.call(get('small', true), get('small', true));
  const { headers, values } = client.lastProperties;
  const [death] = JSON.parse(valueJson(headers.get('x-death') ?? null)) as object[];
  expect(death).toMatchObject({ count: 1, queue: 'q', reason: 'rejected', 'original-expiration': '60000' });
  expect([valueJson(headers.get('own') ?? null), values.expiration]).toEqual(['1', undefined]);
});

test('with a time to live of 0, only a consumer that waits gets the message', async () => {
  const { pair, client } = await connected();
  await client.call(declare('q', { 'x-message-ttl': 0 }));
  client.publish('', 'q', 'a');
  await client.answers();
  await client.call(consume('q'));
  client.publish('', 'q', 'b');
  expect(await client.answers()).toContain('basic.deliver b');
  expect(pair.server.drops.of('q').expired).toBe(1);
});

test('a delay queue delivers its messages after a takeover, although its own time has passed', async () => {
  const { pair, client } = await connected();
  await client.call(
    declare('q'),
    declare('delay', { ...toQueue('q'), 'x-message-ttl': 3_000, 'x-expires': 1_000 }),
  );
  client.publish('', 'delay', 'job');
  await client.answers(1_500);
  await pair.takeOver('crash');
  await pair.until(() => pair.lengthOf('delay') === null, 70_000);
  expect([pair.lengthOf('delay'), pair.lengthOf('q')]).toEqual([null, 1]);
});

test('after a takeover, an exclusive queue is gone, and an auto-delete queue waits a minute for its consumer', async () => {
  const { pair, client } = await connected();
  const auto = (name: string) => declare(name, {}, { isAutoDelete: true });
  await client.call(declare('own', {}, { isExclusive: true }), auto('auto'), auto('unread'), consume('auto'));
  await pair.takeOver('switchover');
  await pair.until(() => false, 50_000);
  expect(['own', 'auto', 'unread'].map((name) => pair.lengthOf(name))).toEqual([null, 0, 0]);
  await pair.until(() => false, 20_000);
  expect(['auto', 'unread'].map((name) => pair.lengthOf(name))).toEqual([null, 0]);
});

test('an exclusive queue that is full ends its connection, so that the others get the message', async () => {
  const pair = await AmqpPair.start({ mqtt: { ...defaultMqtt, queueMessagesMax: 2 } });
  const [owner, publisher] = [await RabbitClient.connect(pair), await RabbitClient.connect(pair)];
  await owner.call(
    exchange('x'),
    declare('own', {}, { isExclusive: true }),
    declare('q'),
    bind('own', 'x'),
    bind('q', 'x'),
  );
  for (const body of 'abc') publisher.publish('x', '', body);
  expect(await publisher.answers()).toContain('basic.ack 3');
  expect(await owner.answers()).toEqual(['connection.close 320']);
  expect([owner.lastText, pair.lengthOf('q')]).toEqual([expect.stringContaining('LS_AMQP091_BEHIND'), 3]);
});

test('a commit survives the queue of a message that it acknowledges', async () => {
  const { pair, client } = await connected(false);
  await client.call(declare('from'), declare('to'));
  client.publish('', 'from', 'a');
  await client.call(get('from'), { name: 'tx.select' }, { name: 'basic.ack', tag: 1 });
  client.publish('', 'to', 'b');
  await (await RabbitClient.connect(pair)).call({ name: 'queue.delete', queue: 'from' });
  expect(await client.call({ name: 'tx.commit' })).toEqual(['tx.commit-ok']);
  expect(pair.lengthOf('to')).toBe(1);
});

test('an equal declaration or binding writes nothing', async () => {
  const { pair, client } = await connected();
  const all = [exchange('x'), declare('q', { 'x-expires': 60_000 }), bind('q', 'x')];
  await client.call(...all);
  const { appliedSeq } = pair.server.broker;
  expect(await client.call(...all)).toHaveLength(3);
  expect(pair.server.broker.appliedSeq).toBe(appliedSeq);
});

test('of two different declarations at the same time, one is refused', async () => {
  const { pair, client } = await connected();
  const other = await RabbitClient.connect(pair);
  for (const pairOf of [
    [exchange('x'), exchange('x', 'topic')],
    [declare('q'), declare('q', { 'x-message-ttl': 5 })],
  ]) {
    other.write(pairOf[1]);
    const answers = [await client.try(pairOf[0]), await other.try()];
    expect(answers.filter((answer) => answer === 'channel.close 406')).toHaveLength(1);
  }
});

test('other protocols get routed messages under the name of the queue, and theirs arrive by the default exchange', async () => {
  const { pair, client } = await connected();
  await client.call(exchange('x'), declare('q'), declare('back'), bind('q', 'x'));
  client.publish('x', 'key', 'hello', {
    contentType: 'text/plain',
    headers: table({ colour: 'red' }),
    replyTo: 'back',
  });
  const stomp = await StompClient.connect(pair);
  await stomp.send(frame('SUBSCRIBE|id:1|destination:/queue/q'));
  expect(stomp.frames.at(-1)).toMatchObject({
    body: 'hello',
    headers: { destination: '/queue/q', colour: 'red', 'reply-to': '/queue/back' },
  });
  expect(stomp.frames.at(-1)?.headers['original-destination']).toBeUndefined();
  await pair.fill('back', textMessage('answer', { correlation_id: 'c', reply_to: 'q' }));
  expect(await client.call(get('back'))).toContain('basic.get-ok answer');
  expect(client.received.at(-1)?.method).toMatchObject({ exchange: '', key: 'back' });
  expect(client.lastProperties.values).toMatchObject({ correlationId: 'c', replyTo: 'q', deliveryMode: 2 });
});

test('a message whose header does not fit the frames of a consumer waits for another one', async () => {
  const { pair, client } = await connected();
  await client.call(declare('q'));
  client.publish('', 'q', 'large', { headers: table({ text: 'x'.repeat(5_000) }) });
  client.publish('', 'q', 'small');
  const narrow = await RabbitClient.connect(pair, { frameMax: 4096 });
  expect(await narrow.call(consume('q'))).toEqual(['basic.consume-ok', 'basic.deliver small']);
  expect(await client.call(get('q'))).toContain('basic.get-ok large');
});

test('a pair that is upgrading refuses the protocol after tune, with the reason', async () => {
  const pair = await AmqpPair.start({ releases: { primary: CURRENT_RELEASE, secondary: PREVIOUS_RELEASE } });
  const client = new RabbitClient(pair);
  client.logIn({});
  expect(await client.answers()).toEqual(['connection.start', 'connection.tune', 'connection.close 320']);
  expect(client.lastText).toContain('upgrade');
});

test('the log names a durable queue that a client deletes with messages', async () => {
  const { pair, client } = await connected();
  await client.call(declare('empty'), declare('payments'));
  client.publish('', 'payments', 'a');
  await client.call({ name: 'queue.delete', queue: 'empty' }, { name: 'queue.delete', queue: 'payments' });
  expect(pair.lines.map(({ text }) => text).filter((text) => text.includes('was deleted'))).toEqual([
    'primary: Queue "payments" was deleted with 1 message',
  ]);
});
