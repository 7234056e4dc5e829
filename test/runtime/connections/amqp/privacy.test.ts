/** Temporary destinations, subscriptions and client IDs belong to their user. Source: docs/clients/access.md. */
import { expect, test } from 'vitest';
import type { Rule } from '../../../../src/core/access/index.ts';
import { amqpTarget } from '../../../../src/core/amqp/index.ts';
import { AUTO_QUEUE_DEFAULTS } from '../../../../src/runtime/queues/index.ts';
import type { AmqpPair, FrameClient } from '../../../support/memory/amqp-pair.ts';
import { publish } from '../../../support/memory/broker-harness.ts';
import { connectPacket, subscribePacket } from '../../../support/memory/connection-harness.ts';
import { access, DURABLE, guarded, loggedIn } from './guarded-pair.ts';

/** Returns the address; empty if it is refused. */
async function temporary(client: FrameClient, capability = 'temporary-queue'): Promise<string> {
  const link = await client.receiver('', { address: null, isDynamic: true, capabilities: [capability] });
  return client.answerTo(link).source?.address ?? '';
}

/** A durable MQTT session of bob. `read`: all bytes from the server. */
async function subscriber(pair: AmqpPair, clientId: string, filters: readonly string[], qos = 1) {
  const client = { read: '', leave: () => socket.close() };
  const socket = pair.serving.port.connect({
    data: (bytes) => void (client.read += bytes.toString()),
    closed: () => undefined,
  });
  socket.send(connectPacket(clientId, { isDurable: true, login: ['bob', 'bob'] }));
  filters.forEach((filter, n) => socket.send(subscribePacket(n + 1, filter, qos)));
  await pair.run(500);
  return client;
}

test('no MQTT filter gets what is sent to a temporary destination, even after its end and a failover', async () => {
  const pair = await guarded();
  const ann = await loggedIn(pair, 'ann');
  const addresses = [await temporary(ann), await temporary(ann, 'temporary-topic')];
  const [plain, shared] = [
    ['$queue/#', '$temp/+'],
    ['$share/g/$queue/temp/+', '$share/g/$temp/#'],
  ];
  (await subscriber(pair, 'away', [...plain, ...shared])).leave();
  const others = [
    await subscriber(pair, 'a', plain),
    await subscriber(pair, 'b', plain, 0),
    await subscriber(pair, 'c', shared),
  ];
  for (const [link, address] of addresses.entries()) {
    ann.flow(link, 100);
    await ann.sendAll(await ann.sender(address), Array<string>(70).fill('secret'));
    ann.detach(link);
  }
  await pair.commit(publish('$temp/oven', 'public'));
  await pair.takeOver('crash');
  others.push(await subscriber(pair, 'away', []));
  expect(ann.bodies).toHaveLength(140);
  expect(others.map(({ read }) => [read.includes('secret'), read.includes('public')])).toEqual(
    Array(4).fill([false, true]),
  );
});

test('only its creator reads the dead letters of a temporary queue', async () => {
  const pair = await guarded();
  const [ann, bob] = [await loggedIn(pair, 'ann'), await loggedIn(pair, 'bob')];
  const address = await temporary(ann);
  const letters = address.replace('temp-queue://', 'DLQ.temp/');
  ann.flow(0, 1);
  await bob.sendAll(await bob.sender(address), ['secret']);
  ann.dispose(0, { type: 'rejected', error: null });
  await subscriber(pair, 'a', [`$queue/${letters}`]);
  await bob.receiver(letters, { distributionMode: 'copy' });
  expect(bob.last('detach').error?.condition).toBe('amqp:unauthorized-access');
  expect(pair.codes).toContain('primary: LS_ACCESS_PRIVATE');
  await ann.consume(letters);
  expect(ann.bodies).toEqual(['secret', 'secret']);
});

test('rules that deny both actions forbid temporary queues, and end their links', async () => {
  const pair = await guarded();
  const deny = (action: Rule['action']) =>
    pair.commit(
      access({
        type: 'addRule',
        rule: { effect: 'deny', who: 'bob', action, filter: '$queue/#', clientId: null },
      }),
    );
  const bob = await loggedIn(pair, 'bob');
  await deny('subscribe');
  expect(await temporary(bob)).not.toBe('');
  await deny('publish');
  expect(await bob.answers()).toEqual(['detach h0 closed amqp:unauthorized-access']);
  expect(await temporary(bob)).toBe('');
});

test('a user gets half of the temporary queues, over all connections and through a failover', async () => {
  const pair = await guarded();
  const limit = (): void => pair.server.setAutoQueues({ ...AUTO_QUEUE_DEFAULTS, temporaryMax: 4 });
  limit();
  const clients = [
    await loggedIn(pair, 'bob', '1'),
    await loggedIn(pair, 'bob', '2'),
    await loggedIn(pair, 'bob', '3'),
  ];
  for (const client of clients) client.attach(false, { target: amqpTarget({ isDynamic: true }) });
  await pair.run(400);
  expect(pair.server.broker.queues.countOf('temporary')).toBe(2);
  await pair.takeOver('crash');
  limit();
  const bob = await loggedIn(pair, 'bob');
  await temporary(bob);
  expect(bob.last('detach').error?.description).toContain('autoQueues.temporaryPerUserMax');
  expect(await temporary(await loggedIn(pair, 'ann'))).not.toBe('');
  await pair.run(70_000);
  expect(await temporary(bob)).not.toBe('');
});

test("a user's temporary queues share a quota of bytes", async () => {
  const pair = await guarded();
  pair.server.setAutoQueues({ ...AUTO_QUEUE_DEFAULTS, temporaryPerUserSizeMax: 1024 });
  const [ann, bob] = [await loggedIn(pair, 'ann'), await loggedIn(pair, 'bob')];
  const sendTo = async (owner: FrameClient): Promise<string> =>
    (await ann.sendAll(await ann.sender(await temporary(owner)), ['x'.repeat(2_000)])).join();
  expect(await sendTo(bob)).toContain('accepted');
  expect(await sendTo(bob)).toContain('rejected amqp:resource-limit-exceeded');
  expect(await sendTo(ann)).toContain('accepted');
  bob.detach(0);
  expect(await sendTo(bob)).toContain('accepted');
});

test('a client ID belongs to its user while it has a durable subscription', async () => {
  const pair = await guarded();
  await (await loggedIn(pair, 'ann', 'till')).receiver('topic://a', DURABLE, { name: 's' });
  await pair.takeOver('crash');
  const bob = pair.dial();
  bob.login('PLAIN', '\0bob\0bob');
  bob.open({ containerId: 'till' });
  expect((await bob.answers()).at(-1)).toBe('close amqp:unauthorized-access');
  const ann = await loggedIn(pair, 'ann', 'till');
  ann.detach(await ann.receiver('topic://a', DURABLE, { name: 's' }));
  ann.close();
  await ann.answers();
  await loggedIn(pair, 'bob', 'till');
});

test('a user who had the client ID first shares no subscription, learns of none, and makes way for the owner', async () => {
  const pair = await guarded();
  const [bob, ann] = [await loggedIn(pair, 'bob', 'till', false), await loggedIn(pair, 'ann', 'till', false)];
  await ann.receiver('topic://hidden', DURABLE, { name: 's' });
  for (const client of [ann, bob])
    await client.consume('topic://a', { capabilities: ['shared'] }, { name: 'work|1' });
  await ann.sendAll(await ann.sender('topic://a'), ['1', '2']);
  expect([ann.bodies, bob.bodies]).toEqual(Array(2).fill(['1', '2']));
  bob.attach(true, { name: 's' });
  expect((await bob.answers()).at(-1)).toBe('detach h1 closed amqp:not-found');
  for (const name of ['s', 'own']) {
    await bob.receiver('topic://a', DURABLE, { name });
    expect(bob.frames.at(-1)).toMatchObject({ error: { condition: 'amqp:unauthorized-access' } });
  }
  await temporary(bob);
  ann.close();
  await ann.answers();
  await loggedIn(pair, 'ann', 'till');
  expect(bob.isEnded).toBe(true);
});
