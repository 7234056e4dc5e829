/**
 * What meets a full queue or disk, in each protocol. Source: docs/reference/queues.md, "When a queue is full".
 *
 * @module-tag slow
 */
import { generate, parser, type Packet } from 'mqtt-packet';
import { describe, expect, test, vi } from 'vitest';
import { amqp } from '../../../src/core/amqp/index.ts';
import { encodeEntries } from '../../../src/core/openwire/index.ts';
import { splitAddress } from '../../../src/core/translation/index.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import { AmqpPair, inTransaction, NOT_JMS, textMessage } from '../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../support/memory/stomp-client.ts';
import { addSmallQueue, stallOf } from './jms/small-queue.ts';

const WAIT_MS = 20_000;
const numbers = (count: number): string[] => Array.from({ length: count }, (_, n) => String(n));

/** The queue `small` is full with the message `first`. One connection can buffer about ten messages. */
async function start() {
  const sizes = { messageSizeMax: 20_000, transactionSizeMax: 20_000 };
  const pair = await AmqpPair.start({ amqp: { transactionTimeout: WAIT_MS, ...sizes } });
  await addSmallQueue(pair, 1);
  await pair.fill('small', 'first');
  return pair;
}

/** Returns the number of journal entries that are written during the action and this time after it. */
async function entriesOf(pair: AmqpPair, action: () => unknown, ms = 3_000): Promise<number> {
  await pair.run(2_000);
  const before = pair.server.broker.appliedSeq;
  await action();
  await pair.run(ms);
  return pair.server.broker.appliedSeq - before;
}

/** Returns the number of messages in the operations that the server proposes from now on. */
function countProposed(pair: AmqpPair): () => number {
  const { mock } = vi.spyOn(pair.server.replication.pipeline, 'propose');
  return () =>
    mock.calls.reduce(
      (sum, [op]) => sum + (op.type === 'transact' ? op.sends.length : +(op.type === 'submit')),
      0,
    );
}

/** Consumes `small` until it stays empty. */
async function drain(pair: AmqpPair): Promise<string[]> {
  const reader = await StompClient.connect(pair);
  await reader.send(frame('SUBSCRIBE|id:1|destination:/queue/small'));
  await pair.run(4_000);
  return reader.messages.map(({ body }) => body);
}

async function mqtt(pair: AmqpPair, protocolVersion: 4 | 5) {
  const packets: Packet[] = [];
  const reader = parser({ protocolVersion }).on('packet', (packet) => packets.push(packet));
  const client = {
    isEnded: false,
    socket: pair.serving.port.connect({
      data: (bytes) => void reader.parse(bytes),
      closed: () => void (client.isEnded = true),
    }),
    write: (...sent: Packet[]) =>
      client.socket.send(Buffer.concat(sent.map((one) => generate(one, { protocolVersion })))),
    /** Returns the answers. */
    send: async (...sent: Packet[]): Promise<string[]> => {
      if (sent.length > 0) client.write(...sent);
      await pair.run(400);
      return packets.splice(0).map((one) => {
        const isRefusal = 'reasonCode' in one && (one.reasonCode ?? 0) >= 0x80;
        return [one.cmd, one.messageId, isRefusal && 'refused'].filter(Boolean).join(' ');
      });
    },
  };
  await client.send({ cmd: 'connect', clientId: 'device', protocolVersion, keepalive: 0 });
  return client;
}

const publish = (
  messageId: number,
  topic = '$queue/small',
  payload = `${messageId}`,
  qos: 1 | 2 = 1,
): Packet => ({
  ...{ cmd: 'publish', dup: false, retain: false },
  ...{ messageId, topic, payload, qos },
});
const SUBSCRIBE: Packet = {
  cmd: 'subscribe',
  messageId: 9,
  subscriptions: [{ topic: '$queue/small', qos: 1 }],
};

describe('MQTT', () => {
  test.each([
    [5, ['puback 1 refused', 'pubrec 2 refused'], false],
    [4, [], true],
  ] as const)('a refusal in version %i writes nothing', async (version, answers, isEnded) => {
    const pair = await start();
    const client = await mqtt(pair, version);
    const entries = await entriesOf(pair, () => client.write(publish(1), publish(2, '$queue/small', 'x', 2)));
    expect([entries, await client.send(), client.isEnded]).toEqual([0, answers, isEnded]);
  });

  test('a refusal follows the answers to earlier messages', async () => {
    const client = await mqtt(await start(), 5);
    expect(await client.send(publish(1), publish(2, 't'), publish(3), publish(4, 't'))).toEqual([
      'puback 1 refused',
      'puback 2',
      'puback 3 refused',
      'puback 4',
    ]);
  });

  test('a message may use the space of an acknowledgement that is not committed yet', async () => {
    const pair = await start();
    const client = await mqtt(pair, 5);
    const messageId = Number((await client.send(SUBSCRIBE)).join().match(/publish (\d+)/)?.[1]);
    pair.secondary.freeze('process');
    for (const packet of [{ cmd: 'puback', messageId } as const, publish(7)]) {
      client.write(packet);
      await pair.run(20);
    }
    pair.secondary.thaw();
    expect(await client.send()).toContain('puback 7');
  });

  test('at a full disk, version 3 waits in its order, and still acknowledges and pings', async () => {
    const pair = await start();
    const client = await mqtt(pair, 4);
    const messageId = Number((await client.send(SUBSCRIBE)).join().match(/publish (\d+)/)?.[1]);
    const isFull = vi.spyOn(pair.server.replication.pipeline, 'isDiskFull').mockReturnValue(true);
    expect(await entriesOf(pair, () => client.write(publish(1, 't'), publish(2, 't')), 2 * WAIT_MS)).toBe(0);
    expect(await client.send({ cmd: 'puback', messageId }, { cmd: 'pingreq' })).toEqual(['pingresp']);
    expect(pair.lengthOf('small')).toBe(0);
    isFull.mockReturnValue(false);
    expect(await client.send(publish(3, 't'))).toEqual(['puback 1', 'puback 2', 'puback 3']);
  });

  test.each(['time', 'close', 'switchover'] as const)('a full buffer is freed by %s', async (how) => {
    const pair = await start();
    const client = await mqtt(pair, 4);
    const { server } = pair;
    const isFull = vi.spyOn(server.replication.pipeline, 'isDiskFull').mockReturnValue(true);
    client.write(...numbers(12).map((_, n) => publish(n + 1, 't', 'x'.repeat(1_000))));
    await pair.run(WAIT_MS - 1_000);
    expect(client.isEnded).toBe(false);
    if (how === 'close') client.socket.close();
    if (how === 'switchover') isFull.mockReturnValue(false);
    if (how === 'switchover') await pair.takeOver(how);
    await pair.run(2_000);
    expect([
      server.connections.stats().connections,
      pair.codes.includes('primary: LS_MQTT_DISK_FULL'),
    ]).toEqual([0, how !== 'switchover']);
  });
});

describe('AMQP', () => {
  test('refused messages and commits write nothing', async () => {
    const pair = await start();
    const client = await pair.connect(NOT_JMS);
    const [link, transactionId] = [await client.sender(null), await client.declare()];
    const entries = await entriesOf(pair, () => {
      for (const options of [{}, {}, { transactionId }])
        client.send(link, textMessage('x', { to: 'small' }), options);
      client.discharge(transactionId, 'commit');
    });
    expect([entries, (await client.answers()).filter((line) => line.includes('rejected')).length]).toEqual([
      0, 3,
    ]);
  });

  test('a JMS send waits without writing, while its connection commits what makes space', async () => {
    const pair = await start();
    const client = await pair.connect();
    await client.consume('small');
    const link = await client.sender(null);
    let id = 0;
    const entries = await entriesOf(
      pair,
      () => (id = client.send(link, textMessage('a', { to: 'small' }))),
      70_000,
    );
    expect([entries, await client.answers(), client.emptyFrames > 0]).toEqual([0, [], true]);
    const transactionId = await client.declare();
    client.dispose(0, inTransaction(transactionId));
    client.discharge(transactionId, 'commit');
    expect(await client.answers()).toContain(`disposition #${id} accepted`);
    expect(client.bodies).toEqual(['first', 'a']);
  });

  test('producers get the space in the order of their arrival, and each message is written once', async () => {
    const pair = await start();
    const proposed = countProposed(pair);
    for (const text of numbers(8)) {
      const client = await pair.connect();
      client.send(await client.sender(null), textMessage(text, { to: 'small' }));
    }
    expect([await drain(pair), proposed()]).toEqual([['first', ...numbers(8)], 8]);
  });

  test('a commit waits without writing, and is refused in the end', async () => {
    const pair = await start();
    await pair.fill('in', 'job');
    const client = await pair.connect();
    await client.consume('in');
    const [link, transactionId] = [await client.sender(null), await client.declare()];
    client.dispose(0, inTransaction(transactionId));
    client.send(link, textMessage('x', { to: 'small' }), { transactionId });
    const proposed = countProposed(pair);
    expect(await entriesOf(pair, () => client.discharge(transactionId, 'commit'), WAIT_MS - 1_000)).toBe(0);
    expect((await client.answers()).join()).not.toContain('rejected');
    expect([(await client.answers(2_000)).join(), proposed()]).toEqual([
      expect.stringContaining('rejected'),
      0,
    ]);
  });

  test.each(['close', 'switchover'] as const)('a waiting send is forgotten at a %s', async (how) => {
    const pair = await start();
    const [client, { spaceGate }] = [await pair.connect(), pair.server.connections];
    client.send(await client.sender(null), textMessage('a', { to: 'small' }));
    await pair.run(6_000);
    expect(spaceGate.lasting).toHaveLength(1);
    if (how === 'close') client.cut();
    else await pair.takeOver(how);
    expect([await drain(pair), spaceGate.lasting]).toEqual([['first'], []]);
  });
});

describe('OpenWire', () => {
  test('sends and commits wait without writing, while the connection commits what makes space', async () => {
    const pair = await start();
    const client = await OpenWireClient.connect(pair);
    await client.consume('small');
    const sending = client.begin();
    let answer = (): string => '';
    const entries = await entriesOf(
      pair,
      () => {
        client.write(client.message('small', 'a'), client.message('small', 'b'));
        client.write(client.message('small', 'c', sending));
        answer = client.ask(sending.commit);
      },
      WAIT_MS / 2,
    );
    expect([entries, answer()]).toEqual([0, 'no answer']);
    for (const n of [0, 1, 2]) {
      const receiving = client.begin();
      client.write(client.ack(client.messages.slice(n), receiving));
      expect(await client.request(receiving.commit)).toBe('ok');
    }
    expect([client.texts.filter((text) => text !== 'c'), answer()]).toEqual([['first', 'a', 'b'], 'ok']);
  });

  test('only a full buffer ends the wait, and the acknowledgement behind it is read', async () => {
    const pair = await start();
    const client = await OpenWireClient.connect(pair);
    await client.consume('small');
    client.write(client.message('small', 'patient'));
    await pair.run(4 * WAIT_MS);
    expect([client.errors, client.isEnded]).toEqual(['', false]);
    client.write(...numbers(12).map((text) => client.message('small', text)));
    const ack = client.ask(client.ack(client.messages));
    await pair.run(WAIT_MS - 1_000);
    expect([ack(), client.errors]).toEqual(['no answer', '']);
    await pair.run(2_000);
    expect([ack(), client.isEnded]).toEqual(['ok', false]);
    const refused = client.errors.match(/is full.*?amqp.transactionTimeout/g)?.length ?? 0;
    expect([refused > 1, client.texts]).toEqual([true, ['first', String(refused - 1)]]);
  });

  test('the close of a connection is answered when its waiting messages are stored', async () => {
    const pair = await start();
    const client = await OpenWireClient.connect(pair);
    client.write(client.message('small', 'a'));
    const close = client.ask({ kind: 'RemoveInfo', id: { kind: 'ConnectionId', connection: client.id } });
    await pair.run(3_000);
    expect(close()).toBe('no answer');
    expect([await drain(pair), close()]).toEqual([['first', 'a'], 'ok']);
  });

  test('a send goes on waiting after a request has waited for another session', async () => {
    const pair = await start();
    const client = await OpenWireClient.connect(pair);
    const producerId = { ...client.consumerId, kind: 'ProducerId', session: 2 } as const;
    client.write(client.message('other', 'y', { producerId }), client.message('small', 'a'), {
      kind: 'FlushCommand',
    });
    await pair.run(2 * WAIT_MS);
    expect([client.errors, await drain(pair)]).toEqual(['', ['first', 'a']]);
    expect(pair.codes).not.toContain('primary: LS_JMS_BLOCKED');
  });

  test.each([
    ['close', ['first', 'unconfirmed']],
    ['switchover', ['first']],
  ] as const)('at a %s, only what the client would not repeat can go on waiting', async (how, stored) => {
    const pair = await start();
    const client = await OpenWireClient.connect(pair);
    const transaction = client.begin();
    client.ask(client.message('small', 'repeated'));
    client.write(client.message('small', 'unconfirmed'), client.message('small', 'rolled back', transaction));
    await client.request(transaction.commit);
    if (how === 'close') client.socket.close();
    else await pair.takeOver(how);
    await pair.run(1_000);
    expect([await drain(pair), pair.codes]).toEqual([
      stored,
      expect.arrayContaining(['primary: LS_JMS_UNSTORED']),
    ]);
  });
});

describe('STOMP', () => {
  const send = (body: string, more = '', queue = 'small'): string =>
    frame(`SEND|destination:/queue/${queue}${more}`, body);
  const [BEGIN, COMMIT] = [frame('BEGIN|transaction:t'), frame('COMMIT|transaction:t|receipt:commit')];

  async function consumer(pair: AmqpPair): Promise<StompClient> {
    const client = await StompClient.connect(pair, 'accept-version:1.2|heart-beat:0,1000');
    await client.send(frame('SUBSCRIBE|id:1|destination:/queue/small|ack:client-individual'));
    return client;
  }

  /** Has two jobs and a SEND that waits. Each job is acknowledged in a transaction that sends to this queue. */
  async function commitBehindSend(pair: AmqpPair, queue: string): Promise<void> {
    await pair.fill('in', 'a', 'b');
    const client = await StompClient.connect(pair);
    await client.send(frame('SUBSCRIBE|id:1|destination:/queue/in|ack:client-individual'), send('waits'));
    await client.send(
      ...client.messages.flatMap(({ headers, body }) => [
        frame(`BEGIN|transaction:${body}`),
        frame(`ACK|id:${headers['ack']}|transaction:${body}`),
        send(body, `|transaction:${body}`, queue),
        frame(`COMMIT|transaction:${body}`),
      ]),
    );
    await pair.run(1_000);
  }

  test('commits that arrive together all pass a waiting SEND', async () => {
    const pair = await start();
    await commitBehindSend(pair, 'out');
    expect([pair.lengthOf('in'), pair.lengthOf('out')]).toEqual([0, 2]);
  });

  test('the status does not blame a consumer whose commit waits behind its SEND', async () => {
    const pair = await start();
    await commitBehindSend(pair, 'small');
    expect(stallOf(pair, 'in')?.why).toMatch(/its own messages wait: .*small/);
  });

  test('a SEND waits without writing, while its connection commits what makes space', async () => {
    const pair = await start();
    const client = await consumer(pair);
    const sends = [send('a'), send('b', '|receipt:b')];
    expect(await entriesOf(pair, () => client.send(...sends), 2 * WAIT_MS)).toBe(0);
    expect(client.heartBeats).toBeGreaterThan(30);
    const consume = (body: string): Promise<string[]> =>
      client.send(
        BEGIN,
        client.answer('ACK|transaction:t', body),
        send(body, '|transaction:t', 'out'),
        COMMIT,
      );
    expect(await consume('first')).toEqual(['a']);
    expect((await consume('a')).filter((line) => line !== 'b')).toEqual([
      'RECEIPT b',
      'RECEIPT commit',
      'RECEIPT commit',
    ]);
    expect(pair.lengthOf('out')).toBe(2);
  });

  test('a COMMIT keeps its place among the messages for its queue, and holds up no ACK', async () => {
    const pair = await start();
    await pair.fill('in', 'job');
    const client = await consumer(pair);
    await client.send(frame('SUBSCRIBE|id:2|destination:/queue/in|ack:client'));
    const work = [BEGIN, client.answer('ACK|transaction:t', 'job'), send('b', '|transaction:t'), COMMIT];
    await client.send(send('a'), ...work, send('c'), BEGIN, send('d', '|transaction:t'), COMMIT);
    for (const body of ['first', 'a', 'b', 'c']) await client.send(client.answer('ACK', body));
    expect(client.messages.map(({ body }) => body)).toEqual(['first', 'job', 'a', 'b', 'c', 'd']);
  });

  test('a COMMIT that waits too long behind a SEND is refused when that is stored', async () => {
    const pair = await start();
    const client = await StompClient.connect(pair);
    await client.send(send('a', '|receipt:a'), BEGIN, send('b', '|transaction:t'), COMMIT);
    await pair.run(2 * WAIT_MS);
    expect([client.isEnded, await drain(pair)]).toEqual([false, ['first', 'a']]);
    expect(client.frames.slice(1)).toMatchObject([
      { command: 'RECEIPT', headers: { 'receipt-id': 'a' } },
      { command: 'ERROR', body: expect.stringContaining('amqp.transactionTimeout') },
    ]);
  });

  test('a COMMIT that makes space passes one that waits for it', async () => {
    const pair = await start();
    const client = await consumer(pair);
    expect(await entriesOf(pair, () => client.send(BEGIN, send('a', '|transaction:t'), COMMIT))).toBe(0);
    expect(await client.send(BEGIN, client.answer('ACK|transaction:t', 'first'), COMMIT)).toEqual(
      expect.arrayContaining(['a', 'RECEIPT commit']),
    );
  });

  test('a full buffer ends in an ERROR, and no later message is stored', async () => {
    const pair = await start();
    const client = await StompClient.connect(pair);
    await client.send(...numbers(12).map((text) => send(text, `|receipt:${text}`)));
    await pair.run(WAIT_MS - 2_000);
    expect(client.frames).toHaveLength(1);
    await pair.run(2_000);
    expect([client.frames[1]?.headers['receipt-id'], client.frames[1]?.body, client.isEnded]).toEqual([
      '0',
      expect.stringMatching(/is full.*amqp.transactionTimeout/),
      true,
    ]);
    expect(await drain(pair)).toEqual(['first']);
  });

  test.each([
    ['close', ['first', 'a', 'b']],
    ['long close', ['first']],
    ['switchover', ['first']],
  ] as const)('a SEND and a COMMIT that wait at a %s', async (how, stored) => {
    const pair = await start();
    const client = await StompClient.connect(pair);
    await client.send(send('a'), BEGIN, send('b', '|transaction:t'), COMMIT, frame('DISCONNECT'));
    if (how === 'switchover') await pair.takeOver(how);
    else client.socket.close();
    await pair.run(how === 'long close' ? WAIT_MS : 1_000);
    expect([await drain(pair), pair.server.connections.stats().connections]).toEqual([stored, 1]);
  });
});

describe('delayed messages', () => {
  async function due(count: number) {
    const pair = await AmqpPair.start();
    const { name, settings } = plainQueue('small', ['full']);
    const bounds = { ...settings.bounds, messages: 10 };
    await pair.commit({ type: 'defineQueue', origin: 'operator', name, settings: { ...settings, bounds } });
    const client = await OpenWireClient.connect(pair);
    await client.consume('topic://free');
    const properties = encodeEntries([['AMQ_SCHEDULED_DELAY', amqp.long(1_000)]]);
    client.write(...numbers(count).map((text) => client.message('topic://full', text, { properties })));
    await client.request(client.message('topic://free', 'free', { properties }));
    const proposed = countProposed(pair);
    await pair.run(5_000);
    return { pair, client, proposed };
  }

  test('wait for a full queue in their order, without writing or holding up other topics', async () => {
    const { pair, client, proposed } = await due(300);
    expect([await entriesOf(pair, () => undefined, 60_000), proposed(), client.texts]).toEqual([
      0,
      11,
      ['free'],
    ]);
    expect(stallOf(pair, 'delayed#topics')?.why).toContain('full queue');
    expect([await drain(pair), pair.lengthOf('delayed#topics'), proposed()]).toEqual([numbers(300), 0, 301]);
  });

  test.each(['switchover', 'crash'] as const)('that wait are published once after a %s', async (how) => {
    const { pair } = await due(30);
    await pair.takeOver(how);
    await pair.run(5_000);
    expect(await drain(pair)).toEqual(numbers(30));
  });

  test('that wait go on after a switchover that has not happened', async () => {
    const { pair } = await due(30);
    const drained = pair.server.connections.drain();
    await pair.run(2_000);
    await drained;
    pair.server.connections.undrain();
    expect(await drain(pair)).toEqual(numbers(30));
  });

  test('that wait can be deleted with their queue', async () => {
    const { pair } = await due(30);
    await pair.commit({ type: 'endQueue', name: 'delayed#topics' });
    expect([await drain(pair), pair.server.connections.spaceGate.lasting]).toEqual([numbers(10), []]);
  });
});

test('a reply to a full temporary queue gets the space that an acknowledgement before it makes', async () => {
  const pair = await AmqpPair.start();
  const client = await OpenWireClient.connect(pair);
  const replies = `temp-queue://${client.id}:1`;
  await client.request({ kind: 'DestinationInfo', destination: splitAddress(replies) });
  const [{ name, origin, settings, terms }] = pair.server.broker.queues.all();
  const bounds = { ...settings.bounds, messages: 1 };
  await pair.commit({ type: 'defineQueue', name, origin, terms, settings: { ...settings, bounds } });
  await client.consume(replies);
  expect(await client.request(client.message(replies, 'a'))).toBe('ok');
  expect(await client.request(client.message(replies, 'b'))).toMatch(/full/);
  client.write(client.ack(client.messages));
  expect(await client.request(client.message(replies, 'c'))).toBe('ok');
  expect(client.texts).toEqual(['a', 'c']);
});
