/** Messages that end with a subscription or a temporary queue are counted by reason, in status, metrics and events. */
import { expect, test } from 'vitest';
import { ACCEPTED, amqpSource, encodeAmqpFrame } from '../../../../src/core/amqp/index.ts';
import { describeEvent } from '../../../../src/core/events/index.ts';
import { adviceFor } from '../../../../src/core/verdict/index.ts';
import { dropAccountsOf } from '../../../../src/server/api/queue-facts.ts';
import { DropMonitor } from '../../../../src/server/monitoring/drop-monitor.ts';
import { defaultMqtt } from '../../../../src/verify/simulator/pair/sim-pair.ts';
import { AmqpPair, inTransaction, textMessage, type FrameClient } from '../../../support/memory/amqp-pair.ts';
import { guard } from '../../../support/strict-guard.ts';

const DURABLE = { durable: 2, expiryPolicy: 'never' };
const REJECTED = { type: 'rejected', error: null } as const;

async function monitored(mqtt: Partial<typeof defaultMqtt> = {}, deleteAfter = 0) {
  const pair = await AmqpPair.start({ mqtt: { ...defaultMqtt, ...mqtt } });
  pair.server.setDurableSubscriptions({ whenFull: 'dropOldest', deleteAfter });
  const { broker, drops, metadata } = pair.server;
  const events: string[] = [];
  const monitor = new DropMonitor({
    guard,
    ...{ clock: pair.clock, drops, metadata, log: { write: () => undefined } },
    queues: () => broker.queues.all().map(({ name }) => name),
    originOf: (name) => broker.queues.get(name)?.origin,
    recorder: {
      emit: (event) => (events.push(describeEvent(event)), { ...event, at: 0, server: 'primary' }),
    },
  });
  drops.onEnded = ({ name, origin }) => monitor.flush(name, origin);
  monitor.update(true);
  return { pair, monitor, events, client: await pair.connect({ containerId: 'shop' }) };
}

/** Returns the link and the address of a new temporary queue. */
async function temporary(client: FrameClient): Promise<readonly [number, string]> {
  const link = client.attach(true, { source: amqpSource({ isDynamic: true }) });
  await client.answers();
  return [link, client.answerTo(link).source?.address ?? ''];
}

test('temporary queues share one account, which has no message that was acknowledged just before the close', async () => {
  const { pair, monitor, events, client } = await monitored();
  const [link, address] = await temporary(client);
  await pair.fill(address, textMessage('late', { ttl: 1 }), 'read', 'rejected', 'unread');
  client.flow(link, 2);
  await client.answers();
  client.dispose(1, REJECTED);
  await client.answers();
  client.writeBytes(
    Buffer.concat([
      encodeAmqpFrame(0, {
        type: 'disposition',
        isReceiver: true,
        first: 0,
        isSettled: true,
        state: ACCEPTED,
      }),
      encodeAmqpFrame(0, { type: 'detach', handle: link, isClosed: true }),
    ]),
  );
  await pair.run(10_000);
  expect(events).toEqual(['dropped 3 messages from queue "temp/#": expired: 1, deleted with the queue: 2']);

  await pair.fill((await temporary(client))[1], 'reply');
  client.cut();
  await pair.run(70_000);
  expect([await monitor.dropped(), pair.server.broker.queues.all()]).toEqual([4, []]);
  monitor.update(false);
  await pair.takeOver('crash');
  const dropAccounts = dropAccountsOf(pair.server);
  const { problems } = adviceFor({
    primary: null,
    secondary: { server: 'secondary', state: 'STANDALONE', dropAccounts },
    verdict: { word: 'ALONE', todo: '' },
    now: dropAccounts[0]?.drops.at ?? 0,
  });
  expect(problems).toContainEqual(
    expect.stringContaining(
      'In temporary queues: 4 messages dropped (expired: 1, the client did not come back: 1, deleted with the queue: 2)',
    ),
  );
});

test('a subscription that is deleted reports its last drops, and then the messages that it had', async () => {
  const { pair, monitor, events, client } = await monitored({ queueMessagesMax: 2 });
  const link = await client.receiver('topic://t', DURABLE, { name: 's' });
  await pair.fill('topic://t', '1', '2', '3');
  client.detach(link);
  await pair.run(10_000);
  expect([events, await monitor.dropped()]).toEqual([
    [
      'dropped 1 message from queue "subscription#shop#s": the queue was full',
      'dropped 2 messages from queue "subscription#": deleted with the queue',
    ],
    3,
  ]);
});

test('a subscription that expires counts its messages and its dead letters', async () => {
  const { pair, events, client } = await monitored({}, 60);
  await client.consume('topic://t', DURABLE, { name: 's' });
  await pair.fill('topic://t', '1', '2');
  client.dispose(0, REJECTED);
  client.close();
  await pair.run(80_000);
  expect(events).toEqual(['dropped 2 messages from queue "subscription#": the client did not come back']);
});

test.each([
  ['commit', 2],
  ['rollback', 0],
] as const)(
  'a full subscription drops messages that a transaction holds, and its %s is still all or nothing',
  async (how, sent) => {
    const { pair, client } = await monitored({ queueMessagesMax: 2 });
    const link = await client.receiver('topic://t', DURABLE, { name: 's' });
    await pair.fill('topic://t', '1', '2');
    const [producer, transactionId] = [await client.sender('to'), await client.declare()];
    client.flow(link, 2);
    await client.answers();
    for (const id of [0, 1]) {
      client.dispose(id, inTransaction(transactionId));
      client.send(producer, 'result', { transactionId });
    }
    await pair.fill('topic://t', '3');
    client.discharge(transactionId, how);
    expect((await client.answers()).at(-1)).toMatch(/ accepted$/);
    await pair.takeOver('crash');
    const name = 'subscription#shop#s';
    expect([pair.lengthOf('to'), pair.lengthOf(name), pair.server.drops.of(name).full]).toEqual([
      sent,
      how === 'commit' ? 1 : 2,
      1,
    ]);
  },
);

test('a message that is too large for the consumer of a topic is counted', async () => {
  const { pair, client } = await monitored();
  await client.consume('topic://t', {}, { messageSizeMax: 500 });
  await pair.fill('topic://t', 'x'.repeat(1_000), 'small');
  expect([client.bodies, pair.server.broker.droppedMessages]).toEqual([['small'], 1]);
});
