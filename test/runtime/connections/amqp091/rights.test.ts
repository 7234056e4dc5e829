/** Logins, rules and refusals of AMQP 0-9-1, on a simulated pair. Source: docs/clients/rabbitmq.md. */
import { expect, test } from 'vitest';
import type { RuleAction } from '../../../../src/core/access/index.ts';
import { methodFrame } from '../../../../src/core/amqp091/index.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { bind, declare, exchange, RabbitClient, table } from '../../../support/memory/rabbit-client.ts';
import { frame, StompClient } from '../../../support/memory/stomp-client.ts';
import { access, guarded } from '../amqp/guarded-pair.ts';

const DENIED = 'channel.close 403';
const rule = (who: string, action: RuleAction, filter: string, effect: 'allow' | 'deny' = 'allow') =>
  ({ effect, who, action, filter, clientId: null }) as const;
const allow = (...terms: Parameters<typeof rule>) => access({ type: 'addRule', rule: rule(...terms) });

/** ann may do everything, and bob what his rules allow. */
async function withRules(...rules: readonly (readonly [RuleAction, string])[]) {
  const pair = await guarded();
  await pair.commit(
    allow('ann', 'both', 'queues#*'),
    allow('ann', 'both', 'exchanges#*'),
    ...rules.map((one) => allow('bob', ...one)),
  );
  const ann = await RabbitClient.connect(pair, { user: 'ann' });
  await ann.call(exchange('hr'), exchange('shop'), declare('salaries'));
  return { pair, ann, bob: await RabbitClient.connect(pair, { user: 'bob' }) };
}

test('a wrong password gets 403 at once, and an unknown virtual host 530', async () => {
  const pair = await guarded();
  const [wrong, lost] = [new RabbitClient(pair), new RabbitClient(pair)];
  wrong.logIn({ user: 'ann', password: 'x' });
  lost.logIn({ user: 'ann', virtualHost: 'nowhere' });
  expect(await wrong.answers()).toEqual(['connection.start', 'connection.close 403']);
  expect(await lost.answers()).toEqual(['connection.start', 'connection.tune', 'connection.close 530']);
});

test('a login that the server is too busy for gets tune, and then 320', async () => {
  const pair = await AmqpPair.start();
  const { access: controller } = pair.server;
  controller.authenticate = () => ({
    type: 'refused',
    reason: 'busy',
    code: 'LS_ACCESS_BUSY',
    text: 'must wait',
  });
  const client = new RabbitClient(pair);
  client.logIn({ user: 'ann' });
  expect(await client.answers()).toEqual(['connection.start', 'connection.tune', 'connection.close 320']);
});

test('no binding, alternate exchange or dead-letter exchange leads round a rule', async () => {
  const { bob } = await withRules(
    ['both', 'queues#bob.*'],
    ['both', 'exchanges#bob.*'],
    ['subscribe', 'exchanges#shop'],
  );
  const dead = (to: string, key?: string) =>
    declare(`bob.${to}${key}`, {
      'x-dead-letter-exchange': to,
      ...(key === undefined ? {} : { 'x-dead-letter-routing-key': key }),
    });
  await bob.call(declare('bob.q'), exchange('bob.x'));
  for (const method of [
    bind('bob.q', 'hr'),
    bind('salaries', 'bob.x'),
    { name: 'exchange.bind', source: 'hr', destination: 'bob.x' } as const,
    { name: 'exchange.bind', source: 'bob.x', destination: 'shop' } as const,
    exchange('bob.y', 'fanout', { 'alternate-exchange': 'hr' }),
    exchange('bob.y', 'fanout', { 'alternate-exchange': '' }),
    { name: 'exchange.delete', exchange: 'shop' } as const,
    { name: 'queue.purge', queue: 'salaries' } as const,
    { name: 'basic.get', queue: 'salaries' } as const,
    declare('salaries', {}, { isPassive: true }),
    declare('taken', {}, { isExclusive: true }),
    dead('hr'),
    dead('', 'salaries'),
    dead(''),
  ])
    expect(await bob.try(method), JSON.stringify(method)).toBe(DENIED);
  for (const [to, key] of [
    ['shop', ''],
    ['', 'salaries'],
  ]) {
    bob.publish(to, key, 'a');
    expect(await bob.try()).toBe(DENIED);
  }
  for (const method of [bind('bob.q', 'shop'), exchange('shop'), dead('', 'bob.q'), dead('bob.x')])
    expect(await bob.try(method), JSON.stringify(method)).toBe(`${method.name}-ok`);
});

test('a rule that denies one queue of the virtual host forbids the default exchange for dead letters without a key', async () => {
  const { pair, ann } = await withRules();
  await pair.commit(allow('ann', 'publish', 'queues#billing/*', 'deny'));
  expect(await ann.try(declare('a', { 'x-dead-letter-exchange': '' }))).toBe('queue.declare-ok');
  await pair.commit(allow('ann', 'publish', '$queue/salaries', 'deny'));
  expect(await ann.try(declare('b', { 'x-dead-letter-exchange': '' }))).toBe(DENIED);
});

test('a queue that the server names needs a rule unless it is exclusive, except for sending', async () => {
  const { pair, ann, bob } = await withRules();
  expect(await bob.try(declare(''))).toBe(DENIED);
  await ann.call(declare('', {}, { isAutoDelete: true }));
  const { name: queue } = pair.server.broker.queues.all().find(({ name }) => name.startsWith('amq.gen'));
  bob.publish('', queue, 'reply');
  expect(await bob.answers()).toEqual(['basic.ack 1']);
  for (const name of ['basic.get', 'queue.purge', 'queue.delete'] as const)
    expect(await bob.try({ name, queue })).toBe(DENIED);
});

test('an exclusive queue that the server names needs no rule, but its consumer ends with the right to its exchange', async () => {
  const { pair, bob } = await withRules(['subscribe', 'exchanges#shop'], ['publish', 'other']);
  const answers = await bob.call(declare('', {}, { isExclusive: true }), bind('', 'shop'), {
    name: 'basic.consume',
  });
  expect(answers).toEqual(['queue.declare-ok', 'queue.bind-ok', 'basic.consume-ok']);
  await pair.commit(access({ type: 'removeRule', rule: rule('bob', 'subscribe', 'exchanges#shop') }));
  expect(await bob.answers()).toEqual([DENIED]);
});

test('no other protocol reads an exclusive queue', async () => {
  const pair = await AmqpPair.start();
  await (await RabbitClient.connect(pair)).call(declare('own', {}, { isExclusive: true }));
  const stomp = await StompClient.connect(pair);
  await stomp.send(frame('SUBSCRIBE|id:1|destination:/queue/own'));
  expect(stomp.frames.at(-1)?.command).toBe('ERROR');
});

test.each([
  [exchange('x', 'x-delayed-message'), 'channel.close 406', 'exchange type'],
  [declare('q', { 'x-queue-type': 'stream' }), 'channel.close 406', 'no streams'],
  [declare('q', { text: 'x'.repeat(20_000) }), 'channel.close 406', 'the limit is 16384'],
  [{ name: 'basic.qos', size: 1 }, 'connection.close 540', 'prefetch-size'],
  [{ name: 'basic.recover' }, 'connection.close 540', 'without requeue'],
  [{ name: 'channel.open' }, 'connection.close 504', 'open already'],
] as const)('what is left out is refused with the reason: %#', async (method, answer, text) => {
  const client = await RabbitClient.connect(await AmqpPair.start());
  expect(await client.call(method)).toEqual([answer]);
  expect(client.lastText).toContain(text);
});

test('a message that is too large or has CC closes only its channel, after the confirms before it', async () => {
  const pair = await AmqpPair.start({ amqp: { messageSizeMax: 1024 } });
  const client = await RabbitClient.connect(pair);
  await client.call(declare('q'));
  for (const [body, values] of [
    ['x'.repeat(200_000), {}],
    ['x', { headers: table({ CC: 'q' }) }],
  ] as const) {
    client.publish('', 'q', 'before');
    client.publish('', 'q', body, values);
    client.publish('', 'q', 'after');
    expect(await client.answers()).toEqual(['basic.ack 1', 'channel.close 406']);
    await client.call({ name: 'channel.close-ok' }, { name: 'channel.open' }, { name: 'confirm.select' });
  }
  expect(pair.lengthOf('q')).toBe(2);
});

test('changed bytes end at most their connection', async () => {
  const pair = await AmqpPair.start();
  const methods = [
    exchange('x', 'headers'),
    declare('q', { 'x-message-ttl': 9, a: 'b' }),
    bind('q', 'x'),
    { name: 'basic.consume', queue: 'q' } as const,
  ];
  const bytes = Buffer.concat(methods.map((method) => methodFrame(1, method)));
  for (let at = 0; at < bytes.length; at += 1) {
    const client = new RabbitClient(pair);
    client.logIn({});
    client.write({ name: 'channel.open' });
    client.socket.send(Buffer.from(bytes.map((byte, n) => (n === at ? byte ^ (1 << (at % 8)) : byte))));
    client.publish('x', '', 'a');
    await client.answers(20);
    client.socket.close();
  }
  expect(await (await RabbitClient.connect(pair)).call(declare('other'))).toEqual(['queue.declare-ok']);
  expect(pair.codes.filter((code) => /BUG|HALT|INTERNAL/.test(code))).toEqual([]);
});
