/** After a takeover, each message that a consumer has seen is marked, and few others are. */
import { expect, test } from 'vitest';
import { AmqpPair, textMessage, type FrameClient } from '../../support/memory/amqp-pair.ts';

const numbered = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, n) => String(from + n));

async function fill(pair: AmqpPair, count: number, from = 0): Promise<void> {
  for (let n = 0; n < count; n += 100) await pair.fill('q', ...numbered(Math.min(100, count - n), from + n));
}

async function prefetch(pair: AmqpPair, credit: number): Promise<FrameClient> {
  const client = await pair.connect();
  client.flow(await client.receiver('q'), credit);
  await client.answers(1_000);
  return client;
}

/** Returns the messages that a new consumer gets as redeliveries. */
async function marked(pair: AmqpPair): Promise<unknown[]> {
  const { received } = await prefetch(pair, 2_000);
  expect(received).toHaveLength(pair.lengthOf('q'));
  return received
    .filter(({ message }) => Number(message['delivery_count']) > 0)
    .map(({ message }) => message['body']);
}

test('of a backlog, only the start and an urgent message at its end are marked', async () => {
  const pair = await AmqpPair.start();
  await fill(pair, 600);
  await pair.fill('q', textMessage('urgent', { priority: 9 }));
  expect((await prefetch(pair, 10)).bodies).toEqual(['urgent', ...numbered(9)]);
  await pair.takeOver('crash');
  expect(await marked(pair)).toEqual(['urgent', ...numbered(400)]);
});

test.each([0, 2])(
  'without a consumer, only the %i messages that an earlier one has had are marked',
  async (seen) => {
    const pair = await AmqpPair.start();
    await fill(pair, 5);
    if (seen > 0) (await prefetch(pair, seen)).close();
    await fill(pair, 5, 5);
    await pair.takeOver('crash');
    expect(await marked(pair)).toEqual(numbered(seen));
  },
);

test('marks survive a second takeover, and do not spread to later messages', async () => {
  const pair = await AmqpPair.start();
  await fill(pair, 3);
  await prefetch(pair, 3);
  await pair.takeOver('switchover');
  await fill(pair, 3, 3);
  await pair.takeOver('crash');
  expect(await marked(pair)).toEqual(numbered(3));
});

test('messages from before the pair had bounds are all marked', async () => {
  const pair = await AmqpPair.start();
  pair.server.broker.groupDispatch.tracking.fromSeq = null;
  pair.server.metadata.write('delivery bounds', '', null, () => undefined);
  await fill(pair, 3);
  await pair.takeOver('switchover');
  await fill(pair, 3, 3);
  await pair.takeOver('crash');
  expect(await marked(pair)).toEqual(numbered(3));
});

test('after a forced claim, everything is marked', async () => {
  const pair = await AmqpPair.start();
  await fill(pair, 3);
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  await prefetch(pair, 2);
  pair.primary.crash();
  pair.secondary.start();
  await pair.run(20_000);
  pair.secondary.server?.pair.emit({
    type: 'forceAsked',
    request: { by: 'a test', why: 'a test', at: 'now' },
  });
  await pair.run(5_000);
  expect(await marked(pair)).toEqual(numbered(3));
});

test('nothing is delivered beyond the committed bound, and nothing within it waits for a commit', async () => {
  const pair = await AmqpPair.start();
  await fill(pair, 500);
  const client = await pair.connect();
  const link = await client.receiver('q');
  client.flow(link, 1);
  await client.answers();
  pair.secondary.disk.holdSyncs();
  client.flow(link, 1_000);
  await client.answers(1_000);
  expect(client.bodies).toEqual(numbered(400));
});
