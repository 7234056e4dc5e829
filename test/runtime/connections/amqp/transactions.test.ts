/** AMQP transactions are all or nothing, whatever fails and whichever limit they reach. */
import { expect, test, vi } from 'vitest';
import { amqp, encodeTransactionRequest, RELEASED } from '../../../../src/core/amqp/index.ts';
import type { AmqpOptions } from '../../../../src/runtime/connections/index.ts';
import { AmqpPair, inTransaction, modified, textMessage } from '../../../support/memory/amqp-pair.ts';

/** A client has received `1` from one queue and sent it to another, in a transaction that is still open. */
async function moving(options: Partial<AmqpOptions> = {}, product = 'other', isSettled = true) {
  const pair = await AmqpPair.start({ amqp: options });
  await pair.fill('from', '1');
  const client = await pair.connect({ properties: new Map([['product', product]]) });
  const transactionId = await client.declare();
  client.flow(await client.receiver('from'), 1);
  const producer = await client.sender(null);
  const send = (to: string, body = 'x'): number =>
    client.send(producer, textMessage(body, { to }), { transactionId });
  client.dispose(0, inTransaction(transactionId), isSettled);
  send('to');
  await client.answers();
  const commit = async (): Promise<string | undefined> => {
    client.discharge(transactionId, 'commit');
    return (await client.answers()).at(-1)?.replace(/^disposition #\d+ /, '');
  };
  return {
    pair,
    client,
    transactionId,
    send,
    commit,
    lengths: () => [pair.lengthOf('from'), pair.lengthOf('to')],
  };
}

test.each<[string, Partial<AmqpOptions>, string, number]>([
  ['a message is refused', {}, 'queue://a/#', 1],
  ['it has too many messages', { transactionMessagesMax: 2 }, 'to', 1],
  ['it has too many bytes', { transactionSizeMax: 1024 }, 'to', 1_000],
  ['a message ends its link', { messageSizeMax: 1024 }, 'to', 2_000],
])('the commit is refused if %s', async (_, options, to, size) => {
  const { pair, send, commit, lengths } = await moving(options);
  send(to, 'x'.repeat(size));
  expect([await commit(), lengths()]).toEqual(['rejected amqp:transaction:rollback', [1, 0]]);
  expect(await (await pair.connect()).consume('from')).toEqual(['transfer h0 #0 "1" delivery-count=1']);
});

test('a commit is answered before another consumer gets the next message of its group', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('from', ...['1', '2'].map((body) => textMessage(body, { group_id: 'g' })));
  const [first, second] = [await pair.connect(), await pair.connect()];
  const [transactionId, link] = [await first.declare(), await first.receiver('from')];
  first.flow(link, 1);
  await first.answers();
  second.flow(await second.receiver('from'), 1);
  first.dispose(0, inTransaction(transactionId));
  first.detach(link);
  await first.answers();
  const answered: (string | undefined)[] = [];
  second.onMessage = () => answered.push(first.frames.at(-1)?.type);
  first.discharge(transactionId, 'commit');
  await first.answers();
  expect(answered).toEqual(['disposition']);
});

test('Qpid JMS gets the cause as the condition, because it takes a rollback for a commit in doubt', async () => {
  const { send, commit } = await moving({ transactionMessagesMax: 2 }, 'QpidJMS');
  send('to');
  expect(await commit()).toBe('rejected amqp:resource-limit-exceeded');
});

test('the commit is refused if a message that it acknowledges was purged', async () => {
  const { pair, commit, lengths } = await moving();
  await pair.commit({
    type: 'purgeQueue',
    queue: pair.server.broker.queues.get('from')?.opId ?? { seq: 0, index: 0 },
  });
  expect([await commit(), lengths()]).toEqual(['rejected amqp:transaction:rollback', [0, 0]]);
});

test('an idle transaction with work gives its messages back, and its commit is refused', async () => {
  const { pair, commit, lengths } = await moving({ transactionTimeout: 5_000 });
  const other = await pair.connect();
  expect(await other.consume('from')).toEqual([]);
  expect(await other.answers(5_000)).toEqual(['transfer h0 #0 "1" delivery-count=1']);
  expect([await commit(), lengths()]).toEqual(['rejected amqp:transaction:timeout', [1, 0]]);
});

test.each(['cut', 'close', 'coordinator'] as const)(
  'the end of a connection or coordinator rolls back: %s',
  async (how) => {
    const { pair, client, lengths } = await moving();
    if (how === 'coordinator') client.detach(0);
    else client[how]();
    expect(await (await pair.connect()).consume('from')).toEqual(['transfer h0 #0 "1" delivery-count=1']);
    expect(lengths()).toEqual([1, 0]);
  },
);

test.each([true, false])(
  'a consumer that closes leaves its acknowledgements in the transaction; settled: %s',
  async (isSettled) => {
    const { client, commit, lengths } = await moving({}, 'other', isSettled);
    client.detach(1);
    expect([await commit(), lengths()]).toEqual(['accepted', [0, 1]]);
  },
);

test('a message with an unsettled outcome returns marked if its connection closes before the commit', async () => {
  const { pair, client } = await moving({}, 'other', false);
  client.close();
  expect(await (await pair.connect()).consume('from')).toEqual(['transfer h0 #0 "1" delivery-count=1']);
});

test('a rollback returns the unsettled messages of a consumer that has closed', async () => {
  const { pair, client, transactionId } = await moving({}, 'other', false);
  client.detach(1);
  const other = await pair.connect();
  expect(await other.consume('from')).toEqual([]);
  client.discharge(transactionId, 'rollback');
  expect(await other.answers()).toEqual(['transfer h0 #0 "1" delivery-count=1']);
});

test('an unsettled outcome is settled by the commit [AMQP-4.4.4-4]', async () => {
  const { client, transactionId, lengths } = await moving({}, 'other', false);
  client.discharge(transactionId, 'commit');
  expect([await client.answers(), lengths()]).toEqual([
    ['disposition #0 accepted', 'disposition #2 accepted'],
    [0, 1],
  ]);
});

test('after a rollback, the client keeps a message whose outcome it has not settled', async () => {
  const { pair, client, transactionId } = await moving({}, 'other', false);
  client.discharge(transactionId, 'rollback');
  const other = await pair.connect();
  expect(await other.consume('from')).toEqual([]);
  client.dispose(0, RELEASED);
  expect(await other.answers()).toEqual(['transfer h0 #0 "1"']);
});

test('a discharge in the middle of a message ends the coordinator [AMQP-4.4.1-2]', async () => {
  const { client, transactionId, commit, lengths } = await moving();
  const state = inTransaction(transactionId, null);
  client.write(
    { type: 'transfer', handle: 2, deliveryId: 9, tag: Buffer.of(9), hasMore: true, state },
    Buffer.of(0),
  );
  expect([await commit(), lengths()]).toEqual(['detach h0 closed amqp:transaction:rollback', [1, 0]]);
});

test('on a full disk, a transaction that only consumes is committed, even with annotations', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', '1', '2');
  const client = await pair.connect();
  await client.consume('q');
  const transactionId = await client.declare();
  vi.spyOn(pair.server.replication.pipeline, 'isDiskFull').mockReturnValue(true);
  client.dispose(0, inTransaction(transactionId));
  client.dispose(1, inTransaction(transactionId, modified(true, false, new Map([['x-opt-note', 'why']]))));
  const commit = client.discharge(transactionId, 'commit');
  expect(await client.answers()).toContain(`disposition #${commit} accepted`);
  expect(pair.lengthOf('q')).toBe(1);
});

test('XA is refused', async () => {
  const { client } = await moving();
  client.send(0, encodeTransactionRequest({ type: 'declare', globalId: amqp.binary(Buffer.of(1)) }));
  expect(await client.answers()).toEqual(['disposition #2 rejected amqp:not-implemented']);
});

test('a message with _AMQ_DUPL_ID is stored once, and a rollback leaves no ID', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  const link = await client.sender('q');
  for (const [how, length] of [
    ['rollback', 0],
    ['commit', 1],
    ['commit', 1],
  ] as const) {
    const transactionId = await client.declare();
    client.send(link, textMessage('x', { application_properties: { _AMQ_DUPL_ID: 'order-17' } }), {
      transactionId,
    });
    client.discharge(transactionId, how);
    expect([(await client.answers()).at(-1), pair.lengthOf('q')]).toEqual([
      expect.stringMatching(/\d accepted$/),
      length,
    ]);
  }
});

test('the memory of a transaction is free again after its end', async () => {
  const pair = await AmqpPair.start({ amqp: { unfinishedSizeMax: 3_000 } });
  for (const how of ['commit', 'rollback', 'cut', 'commit'] as const) {
    const client = await pair.connect();
    const transactionId = await client.declare();
    const link = await client.sender('q');
    client.send(link, 'x'.repeat(2_000), { transactionId });
    expect(await client.answers()).toEqual(['disposition #1 txn accepted']);
    if (how === 'cut') client.cut();
    else client.discharge(transactionId, how);
  }
});
