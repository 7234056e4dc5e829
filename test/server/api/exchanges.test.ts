/** Operators list and change exchanges and bindings. Source: docs/operate/queues.md. */
import { expect, test } from 'vitest';
import { required, routedAddress, typedArgument } from '../../../src/base/index.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import { defaultAmqp, defaultMqtt } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';
import { EndpointHarness } from './endpoint-harness.ts';
import { TERMS } from './queue-operator.ts';

const exchange = (name: string, type = 'topic', more = {}) => ({
  ...{ name, type, isDurable: true, isAutoDelete: false, isInternal: false, alternate: null, arguments: [] },
  ...more,
});
const binding = (source: string, name: string, key = '', ...typed: string[]) => ({
  ...{ source, target: { kind: 'queue', name }, key, arguments: typed.map(typedArgument) },
});

async function operator(more: object = {}) {
  const pair = await TestPair.startProtected({ queues: queuesFrom({ a: TERMS, b: TERMS }) });
  await pair.until(() => pair.primary.server?.broker.hasRecipients('$queue/b') === true, LONG_MS);
  const { broker, metadata, replication, destinations, connections } = required(
    pair.primary.server,
    'the primary',
  );
  const profile = { mqtt: defaultMqtt, amqp: { ...defaultAmqp, virtualHosts: ['billing'] }, queues: {} };
  const api = new EndpointHarness({
    ...{ broker, metadata, replication, destinations, connections, profile, clock: pair.clock },
    ...more,
  });
  const ask = async (name: string, body: object) => {
    let isAnswered = false;
    const answer = api.request(name, body).finally(() => (isAnswered = true));
    for (let n = 0; n < 2_000 && !isAnswered; n += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      await pair.run(10);
    }
    return answer;
  };
  return { api, broker, ask, command: (body: object) => ask('POST /exchanges', body) };
}

test('a key reaches the queues of its bindings, or those of the alternate exchange', async () => {
  const { api, ask, command } = await operator();
  const queues = async (key: string, ...headers: string[]) =>
    (await ask('POST /route', { exchange: 'events', key, headers: headers.map(typedArgument) })).queues;
  await command({ type: 'create', exchange: exchange('events', 'topic', { alternate: 'amq.headers' }) });
  const bound = binding('events', 'a', 'order.#');
  expect(await command({ type: 'bind', binding: bound })).toEqual({ kind: 'done', changed: 1 });
  expect(await command({ type: 'bind', binding: bound })).toEqual({ kind: 'done', changed: 0 });
  await command({
    type: 'bind',
    binding: binding('amq.headers', 'b', '', 'n=9007199254740993', 'format=pdf'),
  });
  expect(await queues('order.new')).toEqual(['a']);
  expect(await queues('other', 'format=pdf', 'n=9007199254740993')).toEqual(['b']);
  expect(await queues('other', 'format=pdf', 'n=9007199254740992')).toEqual([]);
  await command({ type: 'unbind', binding: bound });
  expect(await queues('order.new')).toEqual([]);
  expect(api.events.at(-1)).toMatchObject({
    fields: { order: 'exchange', why: 'unbind queue a to events, key "order.#"', by: 'ann' },
  });
});

test('each refusal has its code', async () => {
  const { command } = await operator();
  await command({ type: 'create', exchange: exchange('events') });
  const rows = [
    [{ type: 'create', exchange: exchange('events', 'fanout') }, 'LS_EXCHANGE_EXISTS', 'its type is topic'],
    [{ type: 'create', exchange: exchange('a+b') }, 'LS_EXCHANGE_INVALID', 'write a%2Bb'],
    [{ type: 'create', exchange: exchange('shop/x') }, 'LS_EXCHANGE_INVALID', 'amqp.virtualHosts'],
    [{ type: 'create', exchange: exchange('billing/amq.x') }, 'LS_EXCHANGE_INVALID', 'reserved'],
    [{ type: 'delete', name: 'amq.topic' }, 'LS_EXCHANGE_INVALID', "can't be deleted"],
    [{ type: 'delete', name: 'x' }, 'LS_EXCHANGE_UNKNOWN', '"x"'],
    [{ type: 'bind', binding: binding('shop/amq.topic', 'a') }, 'LS_EXCHANGE_UNKNOWN', 'shop/'],
    [{ type: 'bind', binding: binding('events', 'c') }, 'LS_QUEUE_UNKNOWN', '"c"'],
    [{ type: 'bind', binding: binding('amq.default', 'a') }, 'LS_EXCHANGE_INVALID', 'default exchange'],
    [{ type: 'bind', binding: binding('events', 'a', 'k'.repeat(256)) }, 'LS_EXCHANGE_INVALID', '255 bytes'],
    [
      { type: 'bind', binding: binding('amq.match', 'a', '', 'x-match=one') },
      'LS_EXCHANGE_INVALID',
      'x-match',
    ],
    [{ type: 'unbind', binding: binding('events', 'a') }, 'LS_EXCHANGE_NO_BINDING', 'exchange show'],
  ] as const;
  for (const [body, code, why] of rows)
    expect(await command(body)).toEqual({ kind: 'refused', code, why: expect.stringContaining(why) });
});

test('pages have each exchange and each binding once', async () => {
  const { ask, command } = await operator();
  const names = Array.from({ length: 240 }, (_, n) => `billing/x${(n * 7) % 240}`);
  const bindings = [...names.map((key) => binding('amq.topic', 'a', key)), binding('amq.topic', 'c')];
  expect(
    await command({ type: 'add', exchanges: names.map((name) => exchange(name)), queues: [], bindings }),
  ).toEqual({
    kind: 'done',
    changed: 480,
    refused: [expect.stringContaining('LS_QUEUE_UNKNOWN')],
  });
  const [listed, keys] = [[], []];
  for (let page = { next: '' }; page.next !== null;) {
    page = await ask('GET /exchanges', { search: 'billing/x*', after: page.next });
    expect([page.matches, page.exchanges.length <= 100]).toEqual([240, true]);
    listed.push(...page.exchanges.map(({ name }) => name));
  }
  for (let page = { next: 0 }; page.next !== null;) {
    page = await ask('GET /bindings', { source: 'amq.topic', from: page.next });
    keys.push(...page.bindings.map(({ key }) => key));
  }
  expect([listed, keys]).toEqual([names.toSorted(), names]);
});

test('an upgrading pair stores no exchange, no rule for one, and no hash of RabbitMQ', async () => {
  const { ask, command } = await operator({ replication: { formats: { isCurrent: false } } });
  const rule = { effect: 'allow', who: 'ann', action: 'both', filter: 'exchanges#*', clientId: null };
  const password = { algorithm: 'md5', salt: Buffer.alloc(4), hash: Buffer.alloc(16) };
  for (const answer of [
    await command({ type: 'create', exchange: exchange('events') }),
    await ask('POST /access', { type: 'addRule', rule }),
    await ask('POST /access-rules', { rules: [rule] }),
    await ask('POST /access', { type: 'addUser', name: 'ann', credential: { password, scram: null } }),
  ])
    expect(answer).toMatchObject({ kind: 'refused', code: 'LS_STORE_UPGRADING' });
});

test("salvage offers a message to today's bindings, and keeps one that matches none", async () => {
  const { ask, broker, command } = await operator();
  const message = {
    ...{ place: { seq: 1, index: 0 }, topic: routedAddress({ exchange: 'amq.topic', key: 'a#b' }) },
    ...{ payload: Buffer.from('m'), qos: 1, isRetained: false, properties: Buffer.alloc(0), expiresAt: null },
  };
  const send = () => ask('POST /salvage', { claimId: 'c', endedBy: null, messages: [message] });
  expect(await send()).toEqual({ kind: 'done', published: 0, refused: 0, unrouted: 1 });
  await command({ type: 'bind', binding: binding('amq.topic', 'a', '#') });
  expect([(await send()).published, (await send()).published]).toEqual([1, 0]);
  expect(broker.queues.get('a')?.queue.from(0)?.message.arrivedAt).toBeTypeOf('number');
});
