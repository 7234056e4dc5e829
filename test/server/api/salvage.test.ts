/** Messages that a server has set aside are published again as a client would publish them. */
import { expect, test } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { DELAYED_QUEUE_NAME, type Op } from '../../../src/core/broker/index.ts';
import type { Entry } from '../../../src/core/replication/index.ts';
import { JournalMessageReader } from '../../../src/rescue/journal-message-reader.ts';
import { intoDelayedQueue } from '../../../src/runtime/queues/delayed-publisher.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import { defaultAmqp, defaultMqtt } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { amqpContent } from '../../core/translation/samples.ts';
import { SENDER, submission } from '../../runtime/queues/destination-harness.ts';
import { AmqpPair, textMessage } from '../../support/memory/amqp-pair.ts';
import { bodyOf } from '../../support/memory/broker-harness.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';
import { EndpointHarness } from './endpoint-harness.ts';
import { TERMS } from './queue-operator.ts';

const { payload, header } = amqpContent({ body: 'text', priority: 7 });
const AMQP = { payload, header };

function salvager(pair: TestPair) {
  const { broker, metadata, replication, destinations, connections } = required(
    pair.primary.server,
    'the primary',
  );
  const profile = { mqtt: defaultMqtt, amqp: defaultAmqp };
  const operator = new EndpointHarness({
    broker,
    metadata,
    replication,
    destinations,
    connections,
    profile,
    clock: pair.clock,
  });
  const send = async (seq: number, topic: string, more = {}) => {
    const answer = operator.request('POST /salvage', {
      claimId: 'c',
      endedBy: null,
      messages: [
        {
          ...{ place: { seq, index: 0 }, topic, payload: Buffer.from('m'), qos: 1, isRetained: false },
          ...{ properties: Buffer.alloc(0), expiresAt: null },
          ...more,
        },
      ],
    });
    await new Promise((resolve) => setImmediate(resolve));
    await pair.run(400);
    return answer;
  };
  return { send, firstIn: (name: string) => broker.queues.get(name)?.queue.from(0)?.message.content };
}

async function withOrders(): Promise<TestPair> {
  const pair = await TestPair.startProtected({ queues: queuesFrom({ orders: TERMS }) });
  await pair.until(() => pair.primary.server?.broker.hasRecipients('$queue/orders') === true, LONG_MS);
  return pair;
}

const PUBLISHED = { kind: 'done', published: 1, refused: 0 };

test('a message for a queue returns to the queue, and one below $SYS is refused', async () => {
  const { send, firstIn } = salvager(await withOrders());
  expect(await send(1, '$SYS/broker/x')).toMatchObject({ kind: 'refused', code: 'LS_SALVAGE_TOPIC' });
  expect(await send(1, '$queue/orders')).toEqual(PUBLISHED);
  expect(firstIn('orders')).toMatchObject({ payload: Buffer.from('m') });
});

test('a queue whose creation was set aside too is created again, and an AMQP message keeps its format', async () => {
  const pair = await AmqpPair.start();
  const { send, firstIn } = salvager(pair);
  expect([await send(1, '$queue/a', AMQP), await send(2, '$queue/b')]).toEqual([PUBLISHED, PUBLISHED]);
  expect([firstIn('a'), firstIn('b')]).toMatchObject([AMQP, { payload: Buffer.from('m') }]);
  expect(await send(3, `$queue/${'c'.repeat(901)}`)).toMatchObject({ code: 'LS_SALVAGE_QUEUE' });
  await pair.takeOver('crash');
  const client = await pair.connect();
  await client.consume('a');
  expect(client.received).toMatchObject([{ message: { body: 'text', priority: 7 } }]);
});

test('a message for a temporary queue that has ended is dropped and counted', async () => {
  const pair = await AmqpPair.start();
  expect(await salvager(pair).send(1, '$queue/temp/7', AMQP)).toEqual(PUBLISHED);
  expect([pair.lengthOf('temp/7'), pair.server.drops.of('temp/#').deleted]).toEqual([null, 1]);
});

test('a message that the journal has several times under one duplicate ID is found once', () => {
  const resend = { id: { kind: 'resend', text: 'ID:1' } } as const;
  const explicit = { id: { kind: 'explicit', text: 'order-1' } } as const;
  const submit = (text: string, more: object, sender = {}): Op => ({
    ...{ type: 'submit', sender: { ...SENDER, ...sender }, at: 1 },
    ...submission('$queue/q', text, more),
  });
  const sends = [submission('$queue/q', 'repeated', explicit), submission('$queue/q', 'last')];
  const body = bodyOf(
    submit('first', resend),
    // It has waited for space, and was then sent again after a lost connection.
    submit('first', resend),
    submit('first', resend, { connection: 2 }),
    submit('other bytes', resend),
    submit('first', resend, { container: 'other' }),
    submit('order', explicit),
    { type: 'transact', sender: SENDER, at: 1, sends, settles: [], rejects: [] },
  );
  const found = new JournalMessageReader().read({ kind: 'batch', body, seq: 1 } as Entry);
  expect(found.map(({ place, content }) => `${place.index} ${String(content.payload)}`)).toEqual([
    '0 first',
    '3 other bytes',
    '4 first',
    '5 order',
    '7 last',
  ]);
});

test.each([
  ['explicit', { application_properties: { _AMQ_DUPL_ID: 'ID:7' } }],
  ['resend', { message_id: 'ID:7' }],
] as const)(
  'a message that its client has repeated at the new server is left out (%s)',
  async (kind, fields) => {
    const pair = await AmqpPair.start();
    const client = await pair.connect({ containerId: SENDER.container });
    await client.sendAll(await client.sender('q'), [textMessage('repeated', fields)]);
    const ops = ['ID:6', 'ID:7'].map((text): Op => ({
      type: 'submit',
      sender: SENDER,
      at: 1,
      ...submission('$queue/q', text, { id: { kind, text } }),
    }));
    const found = new JournalMessageReader().read({ kind: 'batch', body: bodyOf(...ops), seq: 1 } as Entry);
    const answers = [];
    for (const [n, { duplicateId }] of found.entries())
      answers.push(await salvager(pair).send(n + 1, '$queue/q', { ...AMQP, duplicateId }));
    expect(answers).toEqual([PUBLISHED, { ...PUBLISHED, published: 0, duplicates: 1 }]);
    expect(pair.lengthOf('q')).toBe(2);
  },
);

test('imported and copied messages are offered for their queue, and moved ones are not offered again', () => {
  const send = (name: string, text: string): Op => ({
    type: 'send',
    name,
    ...submission('news', text).content,
  });
  const settle: Op = { type: 'settleShared', group: { seq: 1, index: 0 }, numbers: [7] };
  const body = bodyOf(
    ...[send('q', 'copied'), { type: 'barrier' } as const, settle],
    ...[send('q', 'moved'), settle, settle],
    ...[send('forward/cloud', 'retained'), send('DLQ.q', 'imported')],
  );
  const found = new JournalMessageReader().read({ kind: 'batch', body, seq: 1 } as Entry);
  expect(found.map(({ queue, content }) => `${queue} ${String(content.payload)}`)).toEqual([
    'q copied',
    'DLQ.q imported',
  ]);
});

test.each(['new', 'DLQ.new'])('a message for %s alone returns there once, with its topic', async (queue) => {
  const pair = await AmqpPair.start();
  const { send, firstIn } = salvager(pair);
  expect(await send(1, 'news', { queue })).toEqual(PUBLISHED);
  await send(1, 'news', { queue });
  expect([pair.lengthOf(queue), firstIn(queue)?.address]).toEqual([1, 'news']);
});

test.each([false, true])(
  'a delayed message for a topic reaches its subscribers; for one queue only: %s',
  async (isForQueue) => {
    const pair = await AmqpPair.start();
    const subscriber = pair.client('panel', false);
    await (await subscriber.connect()).subscribe('news');
    const { address, ...content } = intoDelayedQueue(
      { content: { ...amqpContent({ body: 'later' }), address: 'news' }, duplicateId: null },
      'shop',
      0,
    ).content;
    const more = { payload: content.payload, header: content.header, properties: content.properties };
    const queue = isForQueue ? { queue: DELAYED_QUEUE_NAME } : {};
    expect(await salvager(pair).send(1, address, { ...more, ...queue })).toEqual(PUBLISHED);
    await pair.run(1_000);
    expect(subscriber.payloads).toEqual(['later']);
  },
);
