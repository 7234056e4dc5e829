/**
 * Outcomes, credit and backpressure of AMQP links. The traps and faults are those of other brokers.
 *
 * @module-tag slow
 */
import { expect, test, vi } from 'vitest';
import {
  ACCEPTED,
  amqp,
  amqpError,
  amqpSource,
  amqpTarget,
  encodeTransactionRequest,
  RELEASED,
  type AmqpFields,
  type AmqpOutcome,
} from '../../../../src/core/amqp/index.ts';
import type { DeclaredQueue } from '../../../../src/core/broker/index.ts';
import { JournalMessageReader } from '../../../../src/rescue/journal-message-reader.ts';
import { defaultMqtt } from '../../../../src/verify/simulator/pair/sim-pair.ts';
import {
  AmqpPair,
  inTransaction,
  modified,
  NOT_JMS,
  selectorFilter,
  textMessage,
} from '../../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../../support/memory/test-pair.ts';

const MIB = 1024 * 1024;
const REJECTED: AmqpOutcome = { type: 'rejected', error: amqpError('app:invalid', 'no such customer') };
const LARGE_JOURNAL = { segmentSize: 16 * MIB, retain: 0 };
const SMALL: DeclaredQueue = {
  name: 'small',
  settings: {
    readers: 'clients',
    filters: [],
    qos: 1,
    failuresMax: 20,
    bounds: { messages: 2, bytes: MIB, whenFull: 'refuse' },
  },
};

const numbers = (length: number): string[] => Array.from({ length }, (_, n) => `${n}`);

test('of accept, reject, accept in one turn, only the second is a dead letter, with its reason', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('queue://q', '1', '2', '3');
  const client = await pair.connect();
  await client.consume('queue://q');
  [ACCEPTED, REJECTED, ACCEPTED].forEach((outcome, id) => client.dispose(id, outcome));
  expect(await client.consume('queue://DLQ.q')).toEqual(['transfer h1 #3 "2"']);
  expect(client.received[3]?.message['message_annotations']).toMatchObject({
    'x-opt-dead-letter-reason': expect.stringContaining('no such customer'),
  });
  expect(pair.lengthOf('q')).toBe(0);
});

test('the reason of a dead letter has no character at which an MQTT client may disconnect', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('queue://q', '1');
  const client = await pair.connect();
  await client.consume('queue://q');
  client.dispose(0, { type: 'rejected', error: amqpError('app:invalid', 'a\u0085\uffffb') });
  await client.consume('queue://DLQ.q');
  expect(client.received[1]?.message['message_annotations']).toMatchObject({
    'x-opt-dead-letter-reason': 'a client rejected it: "a\ufffd\ufffdb"',
  });
});

test('messages that expire at a slow consumer never come twice, and are all accounted for', async () => {
  const pair = await AmqpPair.start({ journal: LARGE_JOURNAL });
  const client = await pair.connect();
  const link = await client.receiver('queue://q');
  client.onMessage = ({ id }) =>
    void pair.clock.after(20, () => {
      client.dispose(id, modified(true, true));
      client.flow(link, 100);
    });
  client.flow(link, 100);
  await pair.fill('queue://q', ...numbers(10_000).map((body) => textMessage(body, { ttl: 12 })));
  expect(await pair.until(() => pair.lengthOf('q') === 0, LONG_MS)).toBe(true);
  expect(client.bodies.length).toBeGreaterThan(0);
  expect(new Set(client.bodies).size).toBe(client.bodies.length);
  expect([client.isEnded, pair.lengthOf('DLQ.q') ?? 0, pair.server.drops.of('q').expired]).toEqual([
    false,
    0,
    10_000,
  ]);
});

test('a drain with messages of 8 MiB is answered within a second, and no transfer follows', async () => {
  const pair = await AmqpPair.start({ journal: LARGE_JOURNAL });
  const [producer, client] = [await pair.connect(), await pair.connect()];
  const [sender, link] = [await producer.sender('queue://q'), await client.receiver('queue://q')];
  client.onMessage = ({ id }) => client.dispose(id);
  for (let round = 0; round < 8; round += 1) {
    if (round < 3) producer.send(sender, 'x'.repeat(8 * MIB));
    client.flow(link, round % 2 === 0 ? 1 : 1000, true);
    expect((await client.answers(999)).at(-1)).toMatch(/^flow h0 .* credit=0 drain$/);
  }
  expect([client.bodies.length, pair.lengthOf('q')]).toEqual([3, 0]);
});

test('three links share a session window of one frame', async () => {
  const pair = await AmqpPair.start();
  const queues = ['a', 'b', 'c'].map((name) => `queue://${name}`);
  for (const queue of queues) await pair.fill(queue, 'x'.repeat(2_000), 'y'.repeat(2_000));
  const client = await pair.connect({ frameSizeMax: 512 });
  client.write({ type: 'end' });
  client.begin(1);
  for (const queue of queues) await client.consume(queue);
  for (let frames = 0; frames < 30; frames += 1) {
    client.flow(null);
    await pair.run(60);
  }
  expect(client.received.map(({ handle }) => handle).sort()).toEqual([0, 0, 1, 1, 2, 2]);
});

test.each<[string, AmqpOutcome | null, string[], number]>([
  ['accepted', ACCEPTED, [], 0],
  ['released', RELEASED, ['transfer h0 #1 "1"'], 0],
  ['no outcome', null, ['transfer h0 #1 "1"'], 0],
  ['rejected', REJECTED, [], 1],
  ['modified', modified(false), ['transfer h0 #1 "1"'], 0],
  ['delivery-failed', modified(true), ['transfer h0 #1 "1" delivery-count=1'], 0],
  ['undeliverable-here', modified(false, true), [], 1],
  ['both flags', modified(true, true), [], 1],
])('%s has its effect, alone and in a transaction', async (_, outcome, again, deadLetters) => {
  const pair = await AmqpPair.start();
  for (const queue of ['alone', 'transacted']) {
    await pair.fill(queue, '1');
    const client = await pair.connect(NOT_JMS);
    await client.consume(queue, { defaultOutcome: null });
    const transaction = queue === 'alone' ? null : await client.declare();
    client.dispose(0, transaction === null ? outcome : inTransaction(transaction, outcome));
    if (transaction !== null) client.discharge(transaction, 'commit');
    expect((await client.answers()).filter((line) => line.startsWith('transfer'))).toEqual(again);
    expect([pair.lengthOf(queue), pair.lengthOf(`DLQ.${queue}`) ?? 0]).toEqual([again.length, deadLetters]);
  }
});

test('an acknowledgement that is repeated, late or from an earlier connection changes nothing', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('queue://q', '1', '2');
  const client = await pair.connect();
  client.dispose(1);
  await client.consume('queue://q');
  client.dispose(0);
  client.dispose(0, REJECTED);
  client.detach(0);
  client.dispose(1);
  expect([await client.answers(), client.isEnded]).toEqual([['detach h0 closed'], false]);
  expect([pair.lengthOf('q'), pair.lengthOf('DLQ.q') ?? 0]).toEqual([1, 0]);
});

test('trap 6: a message that a client releases again and again becomes a dead letter [AMQP-3.4.4-1]', async () => {
  const pair = await AmqpPair.startWithoutBackoff();
  await pair.fill('queue://q', 'poison');
  const client = await pair.connect(NOT_JMS);
  client.onMessage = ({ id }) => client.dispose(id, RELEASED);
  await client.consume('queue://q');
  expect(await pair.until(() => pair.lengthOf('DLQ.q') === 1, LONG_MS)).toBe(true);
  expect(client.bodies).toHaveLength(39);
});

const step = (number: number): AmqpFields => new Map([[`x-opt-step-${number}`, amqp.int(number)]]);

/** Returns the numbers of the steps in the annotations of the first message, as a new client gets it after a takeover. */
async function stepsAfterTakeover(pair: AmqpPair, address: string): Promise<unknown[]> {
  await pair.takeOver('switchover');
  const client = await pair.connect();
  await client.consume(address);
  const annotations = Object.entries(client.received[0]?.message['message_annotations'] as object);
  expect(annotations).toContainEqual(['x-opt-jms-msg-type', 5]);
  return annotations.filter(([key]) => key.startsWith('x-opt-step')).map(([, value]): unknown => value);
}

test.each([
  ['outside a transaction', null, false, 'q', [1, 2]],
  ['in a transaction', 'commit', false, 'q', [1, 2]],
  ['in a transaction that is rolled back', 'rollback', false, 'q', [1]],
  ['with undeliverable-here', null, true, 'DLQ.q', [1, 2]],
  ['with undeliverable-here in a transaction', 'commit', true, 'DLQ.q', [1, 2]],
  ['with undeliverable-here in a transaction that is rolled back', 'rollback', true, 'q', [1]],
] as const)(
  'the other server has the annotations of `modified`: %s',
  async (_, end, isUndeliverable, queue, steps) => {
    const pair = await AmqpPair.start();
    await pair.fill('q', 'm');
    const client = await pair.connect();
    await client.consume('q');
    client.dispose(0, modified(true, false, step(1)));
    const [transactionId, outcome] = [await client.declare(), modified(true, isUndeliverable, step(2))];
    client.dispose(1, end === null ? outcome : inTransaction(transactionId, outcome));
    client.discharge(transactionId, end ?? 'commit');
    await client.answers();
    expect(await stepsAfterTakeover(pair, queue)).toEqual(steps);
  },
);

test('a message that has failed too often keeps its annotations, and as a dead letter it takes more', async () => {
  const pair = await AmqpPair.startWithoutBackoff();
  await pair.fill('q', 'm');
  const client = await pair.connect();
  client.onMessage = ({ id }) => client.dispose(id, modified(true, false, step(1)));
  await client.consume('q');
  await pair.until(() => pair.lengthOf('DLQ.q') === 1, 10_000);
  client.onMessage = ({ id }) => client.dispose(id, modified(true, true, step(2)));
  await client.consume('DLQ.q');
  expect(await stepsAfterTakeover(pair, 'DLQ.q')).toEqual([1, 2]);
  expect(pair.server.broker.groupDispatch.sizeOf('annotations')).toBeGreaterThan(0);
  await pair.commit({ type: 'endQueue', name: 'DLQ.q' });
  expect(pair.server.broker.groupDispatch.sizeOf('annotations')).toBe(0);
});

test('a settlement in mode second, and a presettled message, wait until the removal is committed (Ack)', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('queue://q', '1', '2');
  const client = await pair.connect();
  client.flow(await client.receiver('queue://q', {}, { receiverSettleMode: 'second' }), 1);
  const presettled = await client.receiver('queue://q', {}, { senderSettleMode: 'settled' });
  pair.secondary.freeze('process');
  client.dispose(0, ACCEPTED, false);
  client.flow(presettled, 1);
  expect(await client.answers()).toEqual([]);
  pair.secondary.thaw();
  expect((await client.answers()).sort()).toEqual(['disposition #0 accepted', 'transfer h1 #1 "2" settled']);
  expect(pair.lengthOf('q')).toBe(0);
});

test('only answers that depend on a commit wait for it (Ack)', async () => {
  const pair = await AmqpPair.start({ amqp: { credit: 2 } });
  const [creator, deleter, client] = [await pair.connect(), await pair.connect(), await pair.connect()];
  const temporary = await deleter.sender(null, { target: amqpTarget({ isDynamic: true }) });
  const [earlier, producer] = [await client.declare(), await client.sender('q')];
  pair.secondary.freeze('process');
  creator.attach(true, { source: amqpSource({ address: 'new' }) });
  deleter.detach(temporary);
  const consumer = client.attach(true, { source: amqpSource({ address: 'q' }) });
  client.send(producer, 'transacted', { transactionId: earlier });
  client.send(producer, 'alone');
  // Qpid JMS declares the next transaction without waiting for the commit.
  client.discharge(earlier, 'commit');
  client.send(0, encodeTransactionRequest({ type: 'declare', globalId: null }));
  client.flow(consumer, 5, true);
  expect([(await client.answers()).sort(), await creator.answers(0), await deleter.answers(0)]).toEqual([
    [
      'attach h2',
      'disposition #1 txn accepted',
      'disposition #4 declared',
      'flow h1 count=1 credit=2',
      'flow h2 count=5 credit=0 drain',
    ],
    [],
    [],
  ]);
  client.flow(consumer, 10);
  expect(await client.answers(50)).toEqual([]);
  pair.secondary.thaw();
  expect([(await client.answers()).sort(), await creator.answers(0), await deleter.answers(0)]).toEqual([
    [
      'disposition #2 accepted',
      'disposition #3 accepted',
      'flow h1 count=2 credit=2',
      'transfer h2 #0 "alone"',
      'transfer h2 #1 "transacted"',
    ],
    ['attach h0'],
    ['detach h0 closed'],
  ]);
});

test('a full queue rejects the sends in flight, and grants credit again when it has space', async () => {
  const pair = await AmqpPair.start({ queues: [SMALL], amqp: { credit: 3 } });
  const client = await pair.connect(NOT_JMS);
  const lines = await client.sendAll(await client.sender('queue://small'), ['1', '2', '3']);
  expect(lines).toEqual([
    'disposition #0 accepted',
    'disposition #1 accepted',
    'disposition #2 rejected amqp:resource-limit-exceeded',
  ]);
  await client.consume('queue://small');
  client.dispose(0);
  expect(await client.answers()).toEqual(['flow h0 count=3 credit=3']);
});

test.each(['queue://small', null])(
  'a JMS send to a full queue waits for space, until the client sends another (target %s)',
  async (target) => {
    const pair = await AmqpPair.start({ queues: [SMALL] });
    const client = await pair.connect();
    const link = await client.sender(target);
    const send = (text: string) => client.sendAll(link, [textMessage(text, { to: 'queue://small' })]);
    for (const text of ['1', '2']) await send(text);
    expect(await send('given up')).toEqual([]);
    expect(await send('3')).toEqual(['disposition #2 rejected amqp:resource-limit-exceeded']);
    const reader = await pair.connect();
    await reader.consume('queue://small');
    reader.dispose(0);
    await reader.answers();
    expect([await client.answers(), reader.bodies]).toEqual([['disposition #3 accepted'], ['1', '2', '3']]);
    expect(await send('closed')).toEqual([]);
    await pair.run(6_000);
    const { spaceGate } = pair.server.connections;
    expect(spaceGate.lasting).toMatchObject([{ queue: 'small' }]);
    client.detach(link);
    await client.answers();
    expect(spaceGate.lasting).toEqual([]);
    reader.dispose(1);
    await reader.answers();
    expect(pair.lengthOf('small')).toBe(1);

    const { disk } = pair.primary;
    const salvage = new JournalMessageReader();
    const messages = disk.contentOf(disk.current).journal.entries.flatMap((entry) => salvage.read(entry));
    // The two that were refused are not in the journal.
    expect(messages).toHaveLength(3);
  },
);

test('the ttl of a JMS send runs while it waits for space', async () => {
  const pair = await AmqpPair.start({ queues: [SMALL] });
  const client = await pair.connect();
  const link = await client.sender('queue://small');
  await client.sendAll(link, ['1', '2', textMessage('brief', { ttl: 2_000 })]);
  await pair.run(2_000);
  await client.consume('queue://small');
  client.dispose(0);
  expect(await client.answers()).toEqual(['disposition #2 accepted']);
  expect([client.bodies, pair.server.drops.of('small').expired]).toEqual([['1', '2'], 1]);
});

test('an anonymous producer keeps its link at a full queue, unless it would not learn of a rejection', async () => {
  const pair = await AmqpPair.start({ queues: [SMALL] });
  await pair.fill('small', '1', '2');
  const client = await pair.connect(NOT_JMS);
  const sent = ['small', 'other'].map((to) => textMessage('x', { to }));
  expect(await client.sendAll(await client.sender(null), sent)).toEqual([
    'disposition #0 rejected amqp:resource-limit-exceeded',
    'disposition #1 accepted',
  ]);
  expect(await client.sendAll(await client.sender(null, { source: amqpSource() }), sent.slice(0, 1))).toEqual(
    ['detach h1 closed amqp:resource-limit-exceeded'],
  );
  expect(client.last('detach').error?.info.get('delivery-tag')).toEqual(amqp.binary(Buffer.of(0)));
});

test('under backpressure, a client gets no credit but its frames are still read', async () => {
  const pair = await AmqpPair.start({
    mqtt: { ...defaultMqtt, pendingSizeMax: 64 * 1024 },
    journal: LARGE_JOURNAL,
  });
  await pair.fill('queue://q', '1');
  const client = await pair.connect();
  const [sender, receiver] = [await client.sender('queue://q'), await client.receiver('queue://q')];
  pair.secondary.freeze('process');
  client.send(sender, 'x'.repeat(70_000));
  await client.answers(100);
  client.attach(false, { target: amqpTarget() });
  client.flow(receiver, 1);
  expect(await client.answers(100)).toEqual(['attach h2', 'transfer h1 #0 "1"']);
  client.send(sender, 'x'.repeat(70_000));
  client.detach(receiver);
  expect(await client.answers(100)).toEqual([]);
  pair.secondary.thaw();
  expect(await client.answers()).toEqual(
    expect.arrayContaining(['flow h2 count=0 credit=500', 'detach h1 closed']),
  );
});

test('MQTT and AMQP clients get the messages of each other, and one that is settled and not durable needs no journal', async () => {
  const pair = await AmqpPair.start({ amqp: { topicNames: 'activemq' } });
  const sensor = await pair.client().connect();
  await sensor.subscribe('plant/7/order');
  const client = await pair.connect();
  await client.consume('topic://plant.*.temp');
  sensor.publish('21.5', 'plant/7/temp');
  const link = await client.sender('topic://plant.7.order');
  client.send(link, 'stored');
  client.send(link, { body: 'settled' }, { isSettled: true });
  await client.answers();
  const { appliedSeq } = pair.server.broker;
  client.send(link, { body: 'passed on' }, { isSettled: true });
  await client.answers();
  expect(sensor.payloads.toSorted()).toEqual(['passed on', 'settled', 'stored']);
  expect(pair.server.broker.appliedSeq).toBe(appliedSeq);
  expect(client.bodies).toMatchObject([{ content: Buffer.from('21.5') }]);
});

test('a message that is larger than a consumer accepts waits for another one', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('queue://q', 'x'.repeat(600), 'small');
  const client = await pair.connect();
  expect(await client.consume('queue://q', {}, { messageSizeMax: 500 })).toEqual(['transfer h0 #0 "small"']);
  expect(await client.consume('queue://q')).toHaveLength(1);
});

test.each([
  [
    'a selector with a mistake',
    { address: 'q', filters: selectorFilter('colour =') },
    'amqp:invalid-field',
    'LS_SELECTOR_SYNTAX',
  ],
  ['a wildcard in a queue', { address: 'queue://a/#' }, 'amqp:invalid-field', 'LS_AMQP_ADDRESS'],
  ['no address', {}, 'amqp:invalid-field', 'LS_AMQP_ADDRESS'],
  [
    'too many levels',
    { address: `topic://${'a/'.repeat(200)}` },
    'amqp:invalid-field',
    'mqtt.topicLevelsMax',
  ],
  ['a queue name below temp/', { address: 'queue://temp/abc' }, 'amqp:not-found', 'are reserved'],
  ['an unknown temporary queue', { address: 'temp-queue://gone' }, 'amqp:not-found', 'LS_AMQP_DESTINATION'],
])('a source with %s is refused, and creates no queue', async (_, source, condition, text) => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  client.attach(true, { source: amqpSource(source) });
  expect(await client.answers()).toEqual(['attach h0 refused', `detach h0 closed ${condition}`]);
  expect([client.last('detach').error?.description, pair.server.broker.queues.all()]).toEqual([
    expect.stringContaining(text),
    [],
  ]);
});

test('a deleted queue ends its links', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  await client.sender('queue://q');
  await client.consume('queue://q');
  await pair.commit({ type: 'endQueue', name: 'q' });
  expect(await client.answers()).toEqual(
    [0, 1].map((link) => `detach h${link} closed amqp:resource-deleted`),
  );
});

test('a client is read again if its queue is deleted while its detach waits for a message', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  const link = await client.sender('queue://q');
  const { destinations, replication } = pair.server;
  const submit = destinations.sends.submit.bind(destinations.sends);
  // The deletion has an entry of its own, just before the message.
  destinations.sends.submit = (...terms) => {
    replication.pipeline.propose({ type: 'endQueue', name: 'q' }, () =>
      pair.clock.after(1, () => submit(...terms)),
    );
  };
  client.send(link, 'late');
  client.detach(link);
  client.close();
  expect(await client.answers()).toEqual(['detach h0 closed amqp:resource-deleted', 'close']);
});

test('a JMS send is stored if the journal entry that refuses it also empties the queue', async () => {
  const pair = await AmqpPair.start({ queues: [SMALL] });
  const client = await pair.connect();
  const link = await client.sender('queue://small');
  await client.sendAll(link, ['1', '2']);
  const { replication, broker, connections } = pair.server;
  const propose = replication.pipeline.propose.bind(replication.pipeline);
  // As if another sender had taken the space after the check.
  vi.spyOn(connections.spaceGate, 'whyFull').mockReturnValueOnce(null);
  vi.spyOn(replication.pipeline, 'propose').mockImplementationOnce((...submit) => {
    propose(...submit);
    propose({ type: 'purgeQueue', queue: broker.queues.get('small')?.opId }, null);
  });
  expect([await client.sendAll(link, ['3']), pair.lengthOf('small')]).toEqual([
    ['disposition #2 accepted'],
    1,
  ]);
});
