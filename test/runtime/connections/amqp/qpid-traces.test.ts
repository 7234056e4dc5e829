/**
 * The frames that Qpid JMS 2.10.0 sends, replayed against a pair: one section for each of its traces T1 to T8.
 *
 * @module-tag slow
 */
import rhea from 'rhea';
import { describe, expect, test } from 'vitest';
import { amqp, amqpTarget, RELEASED, type AmqpSource } from '../../../../src/core/amqp/index.ts';
import {
  AmqpPair,
  inTransaction,
  modified,
  selectorFilter,
  textMessage,
  type FrameClient,
} from '../../../support/memory/amqp-pair.ts';

const DURABLE = { durable: 2, expiryPolicy: 'never', distributionMode: 'copy', capabilities: ['topic'] };
const SHARED = ['topic', 'shared', 'global'];

/** Returns the link and the address of a new temporary destination. */
async function createTemporary(client: FrameClient, kind: 'queue' | 'topic', name = 'ID:c:1:1') {
  const nodeProperties = new Map([['lifetime-policy', amqp.described(0x2b, amqp.list([]))]]);
  const target = amqpTarget({ isDynamic: true, nodeProperties, capabilities: [`temporary-${kind}`] });
  const link = await client.sender(null, { name: `qpid-jms:temp-${kind}-creator:${name}`, target });
  const answer = client.answerTo(link).target;
  return { link, address: answer?.type === 'target' ? (answer.address ?? '') : '' };
}

describe('T1: connect', () => {
  test('the open offers what Qpid desires, with the prefixes of addresses', async () => {
    const client = await (await AmqpPair.start()).connect();
    const { offered, properties, idleTimeout } = client.last('open');
    expect(offered).toEqual([
      'sole-connection-for-container',
      'ANONYMOUS-RELAY',
      'SHARED-SUBS',
      'DELAYED_DELIVERY',
    ]);
    expect(Object.fromEntries(properties)).toMatchObject({
      'queue-prefix': 'queue://',
      'topic-prefix': 'topic://',
    });
    expect(idleTimeout).toBe(10_000);
    await client.answers(31_000);
    expect([client.emptyFrames, client.isEnded]).toEqual([2, false]);
  });

  test('a second connection with the same client ID is refused, and the first one stays', async () => {
    const pair = await AmqpPair.start();
    const first = await pair.connect({ containerId: 'till' });
    const second = pair.dial();
    second.open({ containerId: 'till' });
    expect(await second.answers()).toEqual(['open failed', 'close amqp:invalid-field']);
    expect(second.last('close').error?.info.get('invalid-field')).toEqual(amqp.symbol('container-id'));
    expect([await first.answers(), first.isEnded]).toEqual([[], false]);
    first.close();
    await pair.connect({ containerId: 'till' });
  });
});

describe('T2: send', () => {
  test('a message is accepted only when both servers have it, and arrives with its types', async () => {
    const pair = await AmqpPair.start();
    const client = await pair.connect();
    const link = client.attach(false, {
      target: amqpTarget({ address: 'queue://q', capabilities: ['queue'] }),
    });
    expect(await client.answers()).toEqual(['attach h0', 'flow h0 count=0 credit=500']);
    const fields = {
      message_id: 'ID:c:1:1:1-1',
      to: 'queue://q',
      subject: 'kind',
      reply_to: 'queue://answers',
    };
    pair.secondary.freeze('process');
    client.send(
      link,
      textMessage('€ 5', { ...fields, application_properties: { aByte: rhea.types.wrap_byte(-1) } }),
    );
    expect(await client.answers()).toEqual([]);
    pair.secondary.thaw();
    expect(await client.answers()).toEqual(['disposition #0 accepted']);
    expect(await client.consume('queue://q')).toEqual(['transfer h1 #0 "€ 5"']);
    expect(client.received[0]?.message).toMatchObject({
      ...fields,
      durable: true,
      application_properties: { aByte: -1 },
    });
  });

  test('an anonymous producer routes by `to`, and a message without a header is stored too', async () => {
    const pair = await AmqpPair.start();
    const client = await pair.connect();
    const link = await client.sender(null);
    const toTopic = {
      to: 'plain',
      message_annotations: { 'x-opt-jms-dest': rhea.types.wrap_byte(1) },
      body: 'x',
    };
    const sent = [{ to: 'queue://a', body: '1' }, { to: 'b', body: '2' }, toTopic, { body: 'nowhere' }];
    expect((await client.sendAll(link, sent)).sort()).toEqual([
      ...[0, 1, 2].map((id) => `disposition #${id} accepted`),
      'disposition #3 rejected amqp:invalid-field',
    ]);
    await pair.takeOver('crash');
    expect(['a', 'b', 'plain'].map((name) => pair.lengthOf(name))).toEqual([1, 1, null]);
  });

  test('priority, delay and selector decide what a consumer gets', async () => {
    const pair = await AmqpPair.start();
    const delayed = {
      message_annotations: { 'x-opt-delivery-delay': rhea.types.wrap_long(9_000) },
      body: 'later',
    };
    await pair.fill(
      'queue://q',
      delayed,
      textMessage('low', { priority: 1 }),
      textMessage('c2', { correlation_id: 'c2' }),
      'usual',
    );
    const client = await pair.connect();
    const filters = selectorFilter("JMSCorrelationID = 'c2' AND JMSPriority = 4");
    expect(await client.consume('queue://q', { filters })).toEqual(['transfer h0 #0 "c2"']);
    expect(await client.consume('queue://q')).toEqual(['transfer h1 #1 "usual"', 'transfer h1 #2 "low"']);
    expect(await client.answers(9_000)).toEqual(['transfer h1 #3 "later"']);
  });
});

describe('T3: acknowledge', () => {
  test.each([1, 1000])(
    'a message whose listener throws returns marked, and is a dead letter after 20 times (prefetch %i)',
    async (credit) => {
      const pair = await AmqpPair.startWithoutBackoff();
      await pair.fill('queue://q', 'bad');
      const client = await pair.connect();
      const link = await client.receiver('queue://q');
      client.flow(link, credit);
      const answers = await client.answers();
      for (let id = 0; id < 20; id += 1) {
        client.dispose(id, RELEASED);
        client.flow(link, credit);
        answers.push(...(await client.answers()));
      }
      expect([answers.length, answers[1], pair.lengthOf('DLQ.q')]).toEqual([
        20,
        'transfer h0 #1 "bad" delivery-count=1',
        1,
      ]);
    },
  );

  test('prefetched messages return unmarked from a closed consumer that waits for an acknowledgement', async () => {
    const pair = await AmqpPair.start();
    await pair.fill('queue://q', '1', '2', '3');
    const client = await pair.connect();
    const link = await client.receiver('queue://q');
    client.flow(link, 1000, true);
    await client.answers();
    for (const id of [1, 2]) client.dispose(id, RELEASED);
    client.flow(link, 9);
    expect(await client.answers()).toEqual(['transfer h0 #3 "2"', 'transfer h0 #4 "3"']);
  });

  test('prefetched messages return unmarked, although they are released after the detach', async () => {
    const pair = await AmqpPair.start();
    await pair.fill('queue://q', '1', '2', '3');
    const client = await pair.connect();
    await client.consume('queue://q');
    expect(client.answerTo(0).source?.defaultOutcome).toEqual(RELEASED);
    client.dispose(0);
    client.detach(0);
    client.dispose(1, RELEASED);
    client.dispose(2, RELEASED);
    expect(await client.answers()).toEqual(['detach h0 closed']);
    expect(await client.consume('queue://q')).toEqual(['transfer h1 #3 "2"', 'transfer h1 #4 "3"']);
  });

  test.each(['close', 'end'] as const)(
    'after %s, only the message that the program saw is marked',
    async (type) => {
      const pair = await AmqpPair.start();
      await pair.fill('queue://q', '1', '2');
      const client = await pair.connect();
      await client.consume('queue://q');
      client.dispose(0, modified(true));
      expect(await client.answers()).toEqual(['transfer h0 #2 "1" delivery-count=1']);
      client.write({ type });
      expect(await client.answers()).toEqual([type]);
      expect(await (await pair.connect()).consume('queue://q')).toEqual([
        'transfer h0 #0 "1" delivery-count=1',
        'transfer h0 #1 "2"',
      ]);
    },
  );

  test('a message that expires in the prefetch buffer is dropped and counted, and no dead letter', async () => {
    const pair = await AmqpPair.start();
    const client = await pair.connect();
    await client.consume('queue://q');
    await pair.fill('queue://q', textMessage('brief', { ttl: 500 }));
    client.dispose(0, modified(true, true));
    await client.answers();
    expect([pair.lengthOf('q'), pair.lengthOf('DLQ.q') ?? 0, pair.server.drops.of('q').expired]).toEqual([
      0, 0, 1,
    ]);
  });
});

describe('T4: each kind of consumer', () => {
  test('a consumer of a topic gets a copy from its attach on, except with no-local', async () => {
    const pair = await AmqpPair.start();
    const [own, other] = [await pair.connect(), await pair.connect()];
    await pair.fill('topic://t', 'too early');
    const noLocal = new Map([['no-local', amqp.described(0x468c_0000_0003, 'NoLocalFilter{}')]]);
    await own.consume('topic://t', {
      filters: new Map([...noLocal, ['other', amqp.described('com.example:x', true)]]),
    });
    await other.consume('topic://t');
    await own.sendAll(await own.sender('topic://t'), ['own']);
    await pair.fill('topic://t', 'foreign');
    expect([own.bodies, other.bodies]).toEqual([['foreign'], ['own', 'foreign']]);
    expect(own.answerTo(0).source?.filters).toEqual(noLocal);
  });

  test('a durable subscription collects after a detach and a failover, and a new selector empties it', async () => {
    const pair = await AmqpPair.start();
    const before = await pair.connect({ containerId: 'till' });
    before.detach(await before.receiver('topic://t', DURABLE, { name: 's' }), false);
    expect(await before.answers()).toEqual(['detach h0']);
    await pair.fill('topic://t', '1');
    await pair.takeOver('crash');
    const client = await pair.connect({ containerId: 'till' });
    await client.consume('topic://t', DURABLE, { name: 's' });
    client.detach(0, false);
    await client.consume(
      'topic://t',
      { ...DURABLE, filters: selectorFilter('JMSPriority = 4') },
      { name: 's' },
    );
    await pair.fill('topic://t', textMessage('low', { priority: 1 }), '2');
    expect(client.bodies).toEqual(['1', '2']);
  });

  test.each<[string, Partial<AmqpSource>, string, string[]]>([
    ['durable', { ...DURABLE, capabilities: SHARED }, 's|global', ['between']],
    ['not durable', { capabilities: SHARED }, 's|global-volatile1', []],
  ])('connections without a client ID share a subscription that is %s', async (_, source, name, kept) => {
    const pair = await AmqpPair.start();
    const clients = [await pair.connect(), await pair.connect()];
    for (const client of clients) await client.consume('topic://t', source, { name });
    await pair.fill('topic://t', '1', '2', '3', '4');
    expect(clients.flatMap(({ bodies }) => bodies).sort()).toEqual(['1', '2', '3', '4']);
    expect(clients.map(({ bodies }) => bodies.length > 0)).toEqual([true, true]);
    for (const client of clients) {
      for (const { id } of client.received) client.dispose(id);
      client.detach(0, kept.length === 0);
    }
    await pair.fill('topic://t', 'between');
    const next = await pair.connect();
    await next.consume('topic://t', source, { name: `${name}2` });
    expect(next.bodies).toEqual(kept);
  });
});

describe('T5: drain', () => {
  test('an empty queue uses up the credit, and a message does so without prefetch', async () => {
    const pair = await AmqpPair.start();
    const client = await pair.connect();
    const link = await client.receiver('queue://q');
    client.flow(link, 1000, true);
    expect(await client.answers()).toEqual(['flow h0 count=1000 credit=0 drain']);
    await pair.fill('queue://q', '1', '2');
    client.flow(link, 1, true);
    expect(await client.answers()).toEqual(['transfer h0 #0 "1"', 'flow h0 count=1001 credit=0 drain']);
  });

  test('a browser gets each message once, settled, and removes none', async () => {
    const pair = await AmqpPair.start();
    await pair.fill('queue://q', '1', '2');
    const client = await pair.connect();
    const link = await client.receiver(
      'queue://q',
      { distributionMode: 'copy' },
      { senderSettleMode: 'settled' },
    );
    client.flow(link, 1000);
    client.flow(link, 1000, true);
    expect(await client.answers()).toEqual([
      'transfer h0 #0 "1" settled',
      'transfer h0 #1 "2" settled',
      'flow h0 count=1000 credit=0 drain',
    ]);
    client.flow(link, 998);
    client.flow(link, 998, true);
    expect(await client.answers()).toEqual(['flow h0 count=1998 credit=0 drain']);
    client.detach(link);
    expect(await (await pair.connect()).consume('queue://q')).toEqual([
      'transfer h0 #0 "1"',
      'transfer h0 #1 "2"',
    ]);
  });
});

describe('T6: temporary destinations, and unsubscribe', () => {
  test.each(['queue', 'topic'] as const)(
    'anybody sends to a temporary %s, and only its owner consumes',
    async (kind) => {
      const pair = await AmqpPair.start();
      const [owner, responder] = [await pair.connect(), await pair.connect()];
      const { link, address } = await createTemporary(owner, kind);
      expect(address).toMatch(new RegExp(`^temp-${kind}://\\w{16,}$`));
      await owner.consume(address);
      await responder.receiver(address);
      expect(responder.last('detach').error?.condition).toBe('amqp:unauthorized-access');
      const relay = await responder.sender(null);
      expect(await responder.sendAll(relay, [textMessage('re', { to: address })])).toEqual([
        'disposition #0 accepted',
      ]);
      owner.detach(link);
      expect((await owner.answers()).sort()).toEqual([
        'detach h0 closed',
        'detach h1 closed amqp:resource-deleted',
        'transfer h1 #0 "re"',
      ]);
      expect(await responder.sendAll(relay, [textMessage('late', { to: address })])).toEqual([
        'disposition #1 rejected amqp:not-found',
      ]);
      // After a failover, Qpid restores its producers, and reconnects for ever if one is refused.
      expect(await responder.sendAll(await responder.sender(address), ['later'])).toEqual([
        'disposition #2 rejected amqp:not-found',
      ]);
    },
  );

  test('a link without a source gets the stored one, and its close deletes the subscription', async () => {
    const pair = await AmqpPair.start();
    const client = await pair.connect({ containerId: 'till' });
    const filters = selectorFilter('n = 1');
    client.detach(await client.receiver('topic://t', { ...DURABLE, filters }, { name: 's' }), false);
    client.detach(client.attach(true, { name: 's' }));
    client.attach(true, { name: 's' });
    expect(await client.answers()).toEqual([
      'detach h0',
      'attach h1',
      'detach h1 closed',
      'attach h2 refused',
      'detach h2 closed amqp:not-found',
    ]);
    expect(client.answerTo(1).source).toMatchObject({ address: 'topic://t', expiryPolicy: 'never', filters });
  });

  test('a shared subscription is locked while another connection consumes', async () => {
    const pair = await AmqpPair.start();
    const [consumer, client] = [await pair.connect(), await pair.connect()];
    const link = await consumer.receiver(
      'topic://t',
      { ...DURABLE, capabilities: SHARED },
      { name: 's|global' },
    );
    const unsubscribe = (): Promise<string[]> => {
      client.detach(client.attach(true, { name: 's|global', desired: ['shared', 'global'] }));
      return client.answers();
    };
    expect(await unsubscribe()).toEqual(['attach h0', 'detach h0 closed amqp:resource-locked']);
    consumer.detach(link, false);
    await consumer.answers();
    expect(await unsubscribe()).toEqual(['attach h1', 'detach h1 closed']);
  });
});

describe('T7: transactions', () => {
  test('a rollback returns what was received, marked, and a commit moves it [AMQP-4.4.4-5]', async () => {
    const pair = await AmqpPair.start();
    await pair.fill('queue://from', '1', '2');
    const client = await pair.connect();
    const first = await client.declare();
    await client.consume('queue://from');
    const producer = await client.sender('queue://to');
    client.dispose(0, inTransaction(first));
    client.send(producer, 'rolled back', { transactionId: first });
    client.flow(1, 998, true);
    expect(await client.answers()).toEqual([
      'disposition #1 txn accepted',
      'flow h1 count=1000 credit=0 drain',
    ]);
    client.discharge(first, 'rollback');
    client.dispose(1, RELEASED);
    const second = await client.declare();
    client.flow(1, 1000);
    expect(await client.answers()).toEqual(['transfer h1 #2 "1" delivery-count=1', 'transfer h1 #3 "2"']);
    client.dispose(2, inTransaction(second));
    client.send(producer, 'committed', { transactionId: second });
    await client.answers();
    expect([pair.lengthOf('from'), pair.lengthOf('to')]).toEqual([2, 0]);
    client.discharge(second, 'commit');
    expect(await client.answers()).toEqual(['disposition #5 accepted']);
    expect([pair.lengthOf('from'), pair.lengthOf('to')]).toEqual([1, 1]);
  });

  test('the empty transaction of an idle session never times out', async () => {
    const pair = await AmqpPair.start({ amqp: { transactionTimeout: 1_000 } });
    const client = await pair.connect();
    const transaction = await client.declare();
    await client.answers(5_000);
    client.discharge(transaction, 'commit');
    expect(await client.answers()).toEqual(['disposition #1 accepted']);
  });
});

describe.each(['crash', 'switchover'] as const)('T8: after a %s', (how) => {
  test('a message that is sent again is stored once, and one whose acknowledgement was lost is marked', async () => {
    const pair = await AmqpPair.start();
    const numbered = (n: number) => textMessage(`${n}`, { message_id: `ID:c:1:1:1-${n}` });
    const before = await pair.connect({ containerId: 'ID:c:1' });
    await before.sendAll(await before.sender('queue://q'), [numbered(8)]);
    await before.consume('queue://q');
    await pair.takeOver(how);
    const client = await pair.connect({ containerId: 'ID:c:1' });
    expect(await client.sendAll(await client.sender('queue://q'), [numbered(8)])).toEqual([
      'disposition #0 accepted',
    ]);
    expect(await client.consume('queue://q')).toEqual(['transfer h1 #0 "8" delivery-count=1']);
    await client.sendAll(0, [numbered(9)]);
    expect(client.bodies).toEqual(['8', '9']);
  });

  test('a committed transaction is there, and an open one has left nothing', async () => {
    const pair = await AmqpPair.start();
    const before = await pair.connect({ containerId: 'ID:c:1' });
    const [committed, open] = [await before.declare(), await before.declare()];
    const link = await before.sender('queue://q');
    for (const transactionId of [committed, open, committed]) before.send(link, 'x', { transactionId });
    before.discharge(committed, 'commit');
    await before.answers();
    await pair.takeOver(how);
    const client = await pair.connect({ containerId: 'ID:c:1' });
    await client.declare();
    await client.declare();
    client.discharge(open, 'commit');
    expect(await client.answers()).toEqual(['disposition #2 rejected amqp:transaction:unknown-id']);
    expect(pair.lengthOf('q')).toBe(2);
  });

  test('the owner gets its temporary queue again with the reply, and nobody else does', async () => {
    const pair = await AmqpPair.start();
    const { address } = await createTemporary(await pair.connect({ containerId: 'ID:c:1' }), 'queue');
    await pair.takeOver(how);
    await pair.fill(address, 're');
    expect((await createTemporary(await pair.connect(), 'queue', address)).address).not.toBe(address);
    const client = await pair.connect({ containerId: 'ID:c:1' });
    expect((await createTemporary(client, 'queue', address)).address).toBe(address);
    await client.consume(address);
    expect(client.bodies).toEqual(['re']);
  });
});
