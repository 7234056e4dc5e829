/** Only a message's own failures count against it. Source: docs/reference/queues.md. */
import { expect, test } from 'vitest';
import { amqpTarget, RELEASED } from '../../../../src/core/amqp/index.ts';
import type { Op, QueueTerms } from '../../../../src/core/broker/index.ts';
import {
  AmqpPair,
  inTransaction,
  modified,
  NOT_JMS,
  textMessage,
} from '../../../support/memory/amqp-pair.ts';

/** By default, one failure makes a dead letter. */
const queue = (name: string, messages: number, failuresMax = 1, terms?: QueueTerms): Op => ({
  type: 'defineQueue',
  name,
  origin: 'operator',
  settings: {
    readers: 'clients',
    filters: [],
    qos: 1,
    bounds: { messages, bytes: 1e6, whenFull: 'refuse' },
    failuresMax,
  },
  ...(terms && { terms }),
});

/** The client has the three messages of `in`, and `out` is full. */
async function start(open = {}) {
  const pair = await AmqpPair.start({ amqp: { transactionTimeout: 10_000, idleTimeout: 10_000 } });
  await pair.commit(queue('in', 9), queue('out', 1));
  await pair.fill('in', '0', '1', '2');
  await pair.fill('out', 'there');
  const client = await pair.connect(open);
  await client.consume('in');
  const anonymous = await client.sender(null);
  /** Acknowledges the first message in a new transaction, and sends one to each address. */
  const work = async (...addresses: string[]): Promise<Buffer> => {
    const transactionId = await client.declare();
    client.dispose(0, inTransaction(transactionId));
    for (const to of addresses) client.send(anonymous, textMessage('x', { to }), { transactionId });
    await client.answers();
    return transactionId;
  };
  const dead = async (name = 'in'): Promise<number> => {
    await client.answers();
    return pair.lengthOf(`DLQ.${name}`) ?? 0;
  };
  return { pair, client, anonymous, work, dead };
}

test('a transacted session may release what its consumers have prefetched, however often', async () => {
  const { client, work, dead } = await start();
  await client.consume('out');
  client.discharge(await work(), 'rollback');
  client.onMessage = ({ id }) => void (id < 100 && client.dispose(id, RELEASED));
  for (const id of [1, 2, 3]) client.dispose(id, RELEASED);
  await client.answers(2_000);
  expect([await dead(), await dead('out'), client.received.length]).toEqual([1, 0, 103]);
});

test('messages that a JMS session has given up together get their last attempts alone', async () => {
  const { pair, client, dead } = await start();
  await pair.commit(queue('in', 9, 2));
  for (const id of [0, 1, 2]) client.dispose(id, modified(true));
  client.close();
  const next = await pair.connect();
  expect(await next.consume('in')).toEqual(['transfer h0 #0 "0" delivery-count=1']);
  next.dispose(0);
  expect(await next.answers()).toEqual(['transfer h0 #1 "1" delivery-count=1']);
  next.dispose(1, modified(true));
  expect([await next.answers(), await dead()]).toEqual([['transfer h0 #2 "2" delivery-count=1'], 1]);
});

test('a commit waits until a full queue has space', async () => {
  const { pair, client, work } = await start();
  const commit = client.discharge(await work('out'), 'commit');
  expect(await client.answers(6_000)).toEqual([]);
  const { spaceGate } = pair.server.connections;
  expect(spaceGate.lasting).toMatchObject([{ queue: 'out' }]);
  const other = await pair.connect();
  await other.consume('out');
  other.dispose(0);
  expect(await client.answers(1_000)).toEqual([`disposition #${commit} accepted`]);
  expect([pair.lengthOf('in'), other.bodies]).toEqual([2, ['there', 'x']]);
  expect(spaceGate.lasting).toEqual([]);
});

test.each([
  ['has waited for too long', ['out'], 11_000],
  ['can never fit', ['out', 'out'], 400],
])('a commit that %s is refused, and its message is only marked', async (_, addresses, ms) => {
  const { client, work, dead } = await start();
  client.discharge(await work(...addresses), 'commit');
  expect(await client.answers(ms)).toContainEqual(expect.stringContaining('rejected'));
  expect([await dead(), client.received[3]?.message]).toMatchObject([0, { body: '0', delivery_count: 1 }]);
});

test('a commit with a wrong address will always be refused, so its message becomes a dead letter with that reason', async () => {
  const { pair, client, work, dead } = await start();
  client.discharge(await work('queue://a/#'), 'commit');
  await client.answers(400);
  expect(await dead()).toBe(1);
  const reader = await pair.connect();
  await reader.consume('DLQ.in');
  expect(JSON.stringify(reader.received[0]?.message)).toContain("refused: the name of a queue can't contain");
});

test('after a batch has failed, its messages are tried alone before any of them waits', async () => {
  const pair = await AmqpPair.start();
  await pair.commit(
    queue('in', 9, 20, { redelivery: { immediate: 1, delayMs: 60_000, multiplier: 1, delayMaxMs: 60_000 } }),
  );
  await pair.fill('in', 'good', 'bad', 'also good');
  const client = await pair.connect();
  await client.consume('in');
  const processed: unknown[] = [];
  for (let next = 0; next < client.received.length; await client.answers(500)) {
    const transactionId = await client.declare();
    const batch = client.received.slice(next);
    next += batch.length;
    for (const { id } of batch) client.dispose(id, inTransaction(transactionId));
    const bodies = batch.map(({ message }) => message['body']);
    client.discharge(transactionId, bodies.includes('bad') ? 'rollback' : 'commit');
    if (!bodies.includes('bad')) processed.push(...bodies);
  }
  expect([processed, pair.lengthOf('in')]).toEqual([['good', 'also good'], 1]);
});

test.each(['cut', 'close', 'switchover', 'crash'] as const)(
  'a commit that waits ends without a failure: %s',
  async (how) => {
    const { pair, client, work } = await start();
    client.discharge(await work('out'), 'commit');
    await client.answers();
    if (how === 'cut' || how === 'close') client[how]();
    else await pair.takeOver(how);
    await pair.commit(queue('out', 9));
    const other = await pair.connect();
    await other.consume('in');
    expect([other.bodies, pair.lengthOf('out')]).toEqual([['0', '1', '2'], 1]);
  },
);

test.each([
  ['counts', false, 1],
  ['does not count while a full queue gives its producer no credit', true, 0],
])('the timeout of a transaction %s', async (_, hasProducer, count) => {
  const { client, work, dead } = await start();
  if (hasProducer) await client.sender('out');
  await work();
  await client.answers(11_000);
  expect(await dead()).toBe(count);
});

test('a program that keeps sending to a full queue is slowed down, and may give its message back', async () => {
  const { pair, client, anonymous, dead } = await start(NOT_JMS);
  let attempts = 0;
  for (const end = pair.clock.now() + 5_000; pair.clock.now() < end; attempts += 1) {
    const { length } = client.frames;
    client.send(anonymous, textMessage('x', { to: 'out' }));
    await pair.until(() => client.frames.length > length, 2_000);
    expect(client.last('disposition').state?.type).toBe('rejected');
  }
  expect(attempts).toBeLessThan(12);
  client.dispose(0, modified(true));
  expect(await dead()).toBe(0);
  await client.answers(2_000);
  client.dispose(1, modified(true));
  expect(await dead()).toBe(1);
});

test.each(['send', 'commit'])(
  'a reply whose temporary queue ends before the %s is dropped and counted',
  async (step) => {
    const { pair, client, work } = await start(NOT_JMS);
    const requester = await pair.connect();
    const link = await requester.sender(null, { target: amqpTarget({ isDynamic: true }) });
    const { address } = requester.answerTo(link).target as { address: string };
    if (step === 'send') requester.detach(link);
    const transactionId = await work(address, 'log');
    client.send(await client.sender(address), 'x', { transactionId });
    await client.answers();
    if (step === 'commit') requester.detach(link);
    await client.answers();
    const commit = client.discharge(transactionId, 'commit');
    expect(await client.answers()).toEqual([`disposition #${commit} accepted`]);
    expect([pair.lengthOf('in'), pair.lengthOf('log'), pair.server.drops.of('temp/#').deleted]).toEqual([
      2, 1, 2,
    ]);
  },
);

test('a program that hangs in a transaction fails one message, although its connection then times out too', async () => {
  const { pair, client, work, dead } = await start();
  await work();
  client.isSilent = true;
  await pair.until(() => client.isEnded, 600_000);
  expect([await dead(), pair.lengthOf('in')]).toEqual([1, 2]);
});

test('an idle timeout counts only against the oldest message of the connection', async () => {
  const { pair, client, dead } = await start();
  await client.consume('out');
  client.isSilent = true;
  await pair.until(() => client.isEnded, 600_000);
  expect([await dead(), await dead('out')]).toEqual([1, 0]);
  expect(await (await pair.connect()).consume('in')).toEqual([
    'transfer h0 #0 "1" delivery-count=1',
    'transfer h0 #1 "2" delivery-count=1',
  ]);
});

test("a message that kills its program makes no dead letter in the program's other queue", async () => {
  const { pair, client } = await start();
  await client.consume('out');
  client.cut();
  const again = await pair.connect();
  await again.consume('in');
  await again.consume('out');
  again.cut();
  await pair.until(() => pair.lengthOf('DLQ.in') === 1, 1_000);
  expect(pair.lengthOf('out')).toBe(1);
});
