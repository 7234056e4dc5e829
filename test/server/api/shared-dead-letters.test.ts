/** Commands for a queue whose `DLQ.<name>` also has the dead letters of another queue. Source: docs/reference/queues.md. */
import { expect, test } from 'vitest';
import { queueOperator } from './queue-operator.ts';

async function sharing() {
  const operator = await queueOperator();
  await operator.command({ type: 'create', name: 'orders' });
  await operator.command({ type: 'create', name: 'refunds', settings: { deadLetterQueue: 'DLQ.orders' } });
  for (const name of ['orders', 'refunds']) {
    operator.send(name, [`of ${name}`]);
    operator.fail(name, 0);
  }
  return operator;
}

test.each([
  { type: 'purge', name: 'orders', deadLetters: true },
  { type: 'delete', name: 'orders' },
] as const)('$type keeps the dead letters of the other queue', async (body) => {
  const { command, waitingIn } = await sharing();
  expect(await command(body)).toMatchObject({ kind: 'done' });
  expect(waitingIn('DLQ.orders')).toContain('of refunds');
});

test('a queue shows only its own, and the dead-letter queue is listed once that queue is gone', async () => {
  const { command, list } = await sharing();
  expect(await list('orders')).toMatchObject({ details: { deadLetters: [{ payload: 'of orders' }] } });
  await command({ type: 'delete', name: 'orders' });
  expect(await list()).toMatchObject({ queues: [{ name: 'DLQ.orders', messages: 2 }, { name: 'refunds' }] });
});

/** Each queue has two dead letters in ALL, in turns. */
async function withOneForAll() {
  const operator = await queueOperator();
  const settings = { deadLetterQueue: 'ALL', messagesMax: 2 };
  for (const name of ['a', 'b']) await operator.command({ type: 'create', name, settings });
  for (const number of [0, 1])
    for (const name of ['a', 'b']) {
      operator.send(name, [`${name}${number}`]);
      operator.fail(name, number);
    }
  return operator;
}

test('a full queue keeps only its own dead letters from returning, and is named', async () => {
  const { command, send, waitingIn } = await withOneForAll();
  send('a', ['x', 'y']);
  expect(await command({ type: 'return', name: 'ALL' })).toMatchObject({
    messages: 2,
    isFull: true,
    fullQueues: ['a'],
  });
  expect([waitingIn('ALL'), waitingIn('b')]).toEqual([
    ['a0', 'a1'],
    ['b0', 'b1'],
  ]);
});

test("a purge of a queue's dead letters finds them among those of others", async () => {
  const { command, waitingIn } = await withOneForAll();
  expect(await command({ type: 'purge', name: 'a', deadLetters: true })).toMatchObject({ messages: 2 });
  expect(waitingIn('ALL')).toEqual(['b0', 'b1']);
});
