/** Which subscription a link gets by its source, name and client ID, and when that ends. */
import { expect, test } from 'vitest';
import { amqp, amqpTarget, type AmqpSource } from '../../../../src/core/amqp/index.ts';
import { AmqpPair, textMessage } from '../../../support/memory/amqp-pair.ts';

const DURABLE = { durable: 2, expiryPolicy: 'never' };
const VOLATILE = { capabilities: ['shared'] };
const SHARED = { ...DURABLE, ...VOLATILE };

test.each<[Partial<AmqpSource>, number | null]>([
  [{ durable: 1 }, 1],
  [{ durable: 2 }, 1],
  [{ expiryPolicy: 'never' }, 1],
  [{ expiryPolicy: 'session-end' }, null],
])('a topic with %o keeps %s message after a detach, and the answer shows that', async (source, kept) => {
  const pair = await AmqpPair.start();
  const client = await pair.connect({ containerId: 'till' });
  client.detach(await client.receiver('topic://t', source, { name: 's' }), false);
  await pair.fill('topic://t', '1');
  expect([pair.lengthOf('subscription#till#s'), client.answerTo(0).source]).toMatchObject([
    kept,
    kept === null ? { durable: 0, expiryPolicy: 'link-detach' } : { durable: 1, expiryPolicy: 'never' },
  ]);
});

test('a shared name ends at its first bar, and is separate for each client ID, for global and for volatile ones', async () => {
  const pair = await AmqpPair.start();
  const [till, shop] = [
    await pair.connect({ containerId: 'till' }),
    await pair.connect({ containerId: 'shop' }),
  ];
  const global = { capabilities: ['shared', 'global'] };
  for (const client of [till, shop])
    for (const [name, source] of [
      ['s', SHARED],
      ['s|2', SHARED],
      ['s|volatile1', VOLATILE],
      ['s|volatile2', VOLATILE],
      ['s|global2', { ...DURABLE, ...global }],
      ['s|global-volatile1', global],
    ] as const)
      await client.consume('topic://t', source, { name });
  await pair.fill('topic://t', '1', '2');
  for (const client of [till, shop])
    expect(client.received.map(({ handle }) => handle).sort()).toEqual([0, 1, 2, 3, 4, 5]);
});

test.each([
  ['a shared', SHARED, DURABLE],
  ['an unshared', DURABLE, SHARED],
])(
  '%s durable subscription refuses the other kind until it is deleted, even after a failover',
  async (kind, first, other) => {
    const pair = await AmqpPair.start();
    await (await pair.connect({ containerId: 'till' })).receiver('topic://t', first, { name: 's' });
    await pair.fill('topic://t', 'kept');
    await pair.takeOver('crash');
    const client = await pair.connect({ containerId: 'till' });
    client.detach(await client.receiver('topic://other', other, { name: 's' }));
    expect([client.last('detach').error, pair.lengthOf('subscription#till#s')]).toMatchObject([
      {
        condition: 'amqp:resource-locked',
        description: expect.stringContaining(`${kind} durable subscription`),
      },
      1,
    ]);
    // With a client ID, Qpid JMS does not say which kind it unsubscribes.
    client.detach(client.attach(true, { name: 's' }));
    expect(await client.answers()).toEqual(['attach h1', 'detach h1 closed']);
    expect(client.answerTo(1).source?.capabilities.includes('shared')).toBe(first === SHARED);
    await client.consume('topic://t', other, { name: 's' });
    await pair.fill('topic://t', 'new');
    expect(client.bodies).toEqual(['new']);
  },
);

test('filters are known by the symbols of their descriptors too, under any key', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  const filters = new Map([
    ['a', amqp.described('apache.org:selector-filter:string', 'JMSPriority > 4')],
    ['b', amqp.described('apache.org:no-local-filter:list', amqp.list([]))],
  ]);
  await client.consume('topic://t', { filters });
  await client.sendAll(await client.sender('topic://t'), [textMessage('own', { priority: 9 })]);
  await pair.fill('topic://t', 'usual', textMessage('urgent', { priority: 9 }));
  expect([client.bodies, client.answerTo(0).source?.filters]).toEqual([['urgent'], filters]);
});

test('a temporary topic returns to Qpid JMS after a failover, and ends with a clean close', async () => {
  const pair = await AmqpPair.start();
  const create = async (had: string) => {
    const client = await pair.connect({ containerId: 'app' });
    const target = amqpTarget({ isDynamic: true, capabilities: ['temporary-topic'] });
    const answer = client.answerTo(
      await client.sender(null, { name: `qpid-jms:temp-topic-creator:${had}`, target }),
    );
    return { client, address: answer.target?.type === 'target' ? (answer.target.address ?? '') : '' };
  };
  const before = await create('ID:app:1');
  await pair.takeOver('crash');
  const { client, address } = await create(before.address);
  await client.consume(address);
  await pair.fill(before.address, 're');
  client.close();
  await client.answers();
  expect([client.bodies, pair.server.broker.queues.all()]).toEqual([['re'], []]);
});
