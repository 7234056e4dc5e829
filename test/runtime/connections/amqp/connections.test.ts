/** AMQP connections through switchovers, silence and upgrades. The traps and faults are those of other brokers. */
import { expect, test } from 'vitest';
import { amqp, amqpSource } from '../../../../src/core/amqp/index.ts';
import { profileOptions, type Profile } from '../../../../src/profile/index.ts';
import { partingFor } from '../../../../src/runtime/connections/amqp/parting.ts';
import { serverOpen } from '../../../../src/runtime/connections/amqp/server-open.ts';
import { peerReference } from '../../../../src/server/clients/peer-reference.ts';
import { defaultsOf } from '../../../../src/verify/simulator/pair/sim-pair.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../../support/memory/test-pair.ts';

test.each<[string, (pair: AmqpPair) => unknown]>([
  ['a switchover', (pair) => pair.takeOver('switchover')],
  ['a stop', (pair) => pair.primary.stop('a test')],
  [
    'an operator',
    (pair) => pair.server.amqp.clientsOf('till')[0]?.connection.close({ type: 'disconnected' }),
  ],
  ['silence', (pair) => pair.run(20_000)],
])('trap 1: %s closes with the condition that makes every client reconnect', async (_, act) => {
  const pair = await AmqpPair.start();
  const client = await pair.connect({ containerId: 'till' });
  client.isSilent = true;
  await act(pair);
  expect(await client.answers(2_000)).toEqual(['close amqp:connection:forced']);
});

test('trap 1: a client that is replaced, or does not read, is told to reconnect too', () => {
  const stalled = { type: 'stalled', error: { code: 'LS_STALLED', text: 'does not read' } } as const;
  for (const reason of [{ type: 'takenOver' }, { type: 'sessionEnded' }, stalled] as const)
    expect(partingFor(reason, true).told.condition).toBe('amqp:connection:forced');
});

test('a silent client is closed after twice the announced time-out, and not before', async () => {
  const client = await (await AmqpPair.start()).connect();
  client.isSilent = true;
  expect(await client.answers(19_000)).toEqual([]);
  expect(await client.answers(2_000)).toEqual(['close amqp:connection:forced']);
});

test('a server that may have been replaced answers no open, and so delivers nothing, until it can commit', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'one');
  pair.secondary.freeze('process');
  const client = pair.dial();
  client.login('ANONYMOUS');
  client.open({ containerId: 'till' });
  client.begin();
  client.flow(client.attach(true, { source: amqpSource({ address: 'q' }) }), 1);
  expect((await client.answers()).filter((line) => /^(open|transfer)/.test(line))).toEqual([]);
  pair.secondary.thaw();
  await client.answers();
  expect(client.received).toHaveLength(1);
});

test('a lost socket fails only the oldest message of each consumer, and a switchover none', async () => {
  const pair = await AmqpPair.startWithoutBackoff();
  for (const queue of ['a', 'b']) await pair.fill(queue, '1', '2');
  const counts: unknown[] = [];
  for (const end of ['cut', 'cut', 'switchover', 'cut']) {
    const client = await pair.connect();
    for (const queue of ['a', 'b']) await client.consume(queue);
    counts.push(client.received.map(({ message }) => message['delivery_count'] ?? 0).join(' '));
    if (end === 'cut') client.cut();
    else await pair.takeOver('switchover');
  }
  expect(counts).toEqual(['0 0 0 0', '1 1 1 1', '2 1 2 1', '2 1 2 1']);
});

test('a switchover answers the messages that were accepted before it closes', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  client.send(await client.sender('queue://q'), '1');
  await pair.until(() => pair.server.connections.stats().messagesIn === 1, LONG_MS);
  await pair.takeOver('switchover');
  expect(await client.answers()).toEqual(['disposition #0 accepted', 'close amqp:connection:forced']);
});

test("trap 4: the open does not replace the addresses in the client's URL", async () => {
  const client = await (await AmqpPair.start()).connect();
  expect([...client.last('open').properties.keys()]).toEqual([
    'product',
    'version',
    'queue-prefix',
    'topic-prefix',
  ]);
});

test('trap 4: only the `failover` of a further listener names the other server', () => {
  const { peer, listeners } = defaultsOf(profileOptions) as Profile;
  const profile = {
    peer,
    listeners: { ...listeners, more: { office: { failover: '[fd00::2]:5673' } } },
  } as unknown as Profile;
  const listOf = (name: string) =>
    serverOpen('1', peerReference(profile, { transport: 'tcp', listener: { name } })).properties.get(
      'failover-server-list',
    );
  const other = { 'network-host': 'fd00::2', hostname: 'fd00::2', port: amqp.int(5673) };
  expect([listOf('amqp'), listOf('more.office')]).toEqual([
    undefined,
    amqp.list([amqp.fields(Object.entries(other))]),
  ]);
});

test('a client that closes its socket and returns at once gets its client ID, after its last frames', async () => {
  const pair = await AmqpPair.start();
  const before = await pair.connect({ containerId: 'till' });
  pair.secondary.freeze('process');
  before.attach(true, { source: amqpSource({ address: 'queue://new' }) });
  before.cut();
  await pair.run(50);
  const client = pair.dial();
  client.open({ containerId: 'till' });
  expect(await client.answers(100)).toEqual([]);
  pair.secondary.thaw();
  expect([await client.answers(), pair.server.amqp.size]).toEqual([['open'], 1]);
});

test('trap 5: a message that a silent client has had longest returns with one more failure', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('queue://q', '1');
  for (const marks of ['', ' delivery-count=1', ' delivery-count=2']) {
    const client = await pair.connect();
    expect(await client.consume('queue://q')).toEqual([`transfer h0 #0 "1"${marks}`]);
    client.isSilent = true;
    await pair.until(() => client.isEnded, LONG_MS);
  }
});

test('after a cut without FIN, the same client ID is accepted within the time-out', async () => {
  const pair = await AmqpPair.start();
  const lost = await pair.connect({ containerId: 'till' });
  lost.isSilent = true;
  await expect(pair.connect({ containerId: 'till' })).rejects.toThrow('close amqp:invalid-field');
  await pair.run(10_000);
  await pair.connect({ containerId: 'till' });
  expect([lost.isEnded, pair.server.amqp.size]).toEqual([true, 1]);
});

test('connections may share a container ID, also with an MQTT client, and the same link moves to the newer one [AMQP-2.6.1-1]', async () => {
  const pair = await AmqpPair.start();
  await pair.client('till').connect();
  const open = { containerId: 'till', desired: [] };
  const [older, newer] = [await pair.connect(open), await pair.connect(open)];
  await older.consume('queue://q', {}, { name: 'orders' });
  await pair.fill('queue://q', '1');
  newer.flow(newer.attach(true, { name: 'orders', source: amqpSource({ address: 'queue://q' }) }), 10);
  expect(await newer.answers()).toEqual(['attach h0', 'transfer h0 #0 "1" delivery-count=1']);
  expect(await older.answers()).toEqual(['transfer h0 #0 "1"', 'detach h0 closed amqp:link:stolen']);
  expect(pair.server.connections.stats().clients).toBe(3);
});

test('a client that never opens, or has too long an ID, is refused with the reason [AMQP-2.2-8]', async () => {
  const pair = await AmqpPair.start();
  const containerId = 'x'.repeat(257);
  await expect(pair.connect({ containerId })).rejects.toThrow('close amqp:unauthorized-access');
  await expect(pair.connect({ containerId, properties: new Map() })).rejects.toThrow(
    'close amqp:invalid-field',
  );
  const idle = pair.dial();
  await pair.until(() => idle.isEnded, LONG_MS);
  expect(pair.codes).toEqual(
    expect.arrayContaining(['primary: LS_AMQP_CONTAINER', 'primary: LS_AMQP_SILENT']),
  );
});

test('a new server with an AMQP listener serves it alone', async () => {
  const alone = new AmqpPair();
  alone.primary.start({ newPair: true });
  await alone.until(() => alone.primary.port.isOpen, LONG_MS);
  await alone.fill('queue://q', '1');
  expect(alone.lengthOf('q')).toBe(1);
});
