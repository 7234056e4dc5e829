/** Connections and producers of OpenWire in a switchover and after a failover. Source: docs/clients/openwire.md. */
import { expect, test } from 'vitest';
import { amqpNumber } from '../../../../src/core/amqp/index.ts';
import { TRANSACTION } from '../../../../src/core/openwire/index.ts';
import { decodeEntries } from '../../../../src/core/openwire/primitives.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';

async function connected() {
  const pair = await AmqpPair.start();
  const client = await OpenWireClient.connect(pair);
  const reconnect = () => OpenWireClient.connect(pair, { isReconnect: true }, client.id);
  return { pair, client, reconnect };
}

test('a command that ActiveMQ ignores ends no connection, even before the login', async () => {
  const pair = await AmqpPair.start();
  const client = new OpenWireClient(pair);
  const { consumerId } = client;
  const ignored = [
    { kind: 'Response' },
    { kind: 'ExceptionResponse' },
    { kind: 'Ignored' },
    { kind: 'MessageDispatch', consumerId },
    { kind: 'ProducerAck', producerId: { ...consumerId, kind: 'ProducerId' } },
  ] as const;
  client.write(...ignored);
  expect(await client.logIn()).toBe('ok');
  client.write(...ignored);
  expect([await client.request(client.message('q', 'a')), client.errors]).toEqual(['ok', '']);
});

test.each([
  [30_000, 5_000, 25_000],
  [120_000, 120_000, 200_000],
  [2_000, 2_000, 3_000],
])('a client that asks for an inactivity time of %i ms gets %i ms', async (asked, agreed, survivedMs) => {
  const pair = await AmqpPair.start();
  const client = new OpenWireClient(pair, undefined, asked);
  client.isSilent = true;
  await client.logIn();
  const [format] = client.commands.filter((command) => command.kind === 'WireFormatInfo');
  expect(amqpNumber(decodeEntries(format?.properties ?? null).get('MaxInactivityDuration'))).toBe(agreed);
  await pair.run(survivedMs);
  expect(client.isEnded).toBe(false);
  await pair.run(survivedMs);
  expect(client.isEnded).toBe(true);
});

test('a repeat of an asynchronous send is one only if that very message was stored', async () => {
  const { pair, client, reconnect } = await connected();
  const [a, lost, c] = [client.message('q', 'a'), client.message('q', 'b'), client.message('q', 'c')];
  client.write(a, c);
  await pair.run(400);
  await pair.takeOver('crash');
  const again = await reconnect();
  // With trackMessages, one without an answer comes twice.
  again.write(a, lost, c, lost, { ...a, commandId: 99, destination: { kind: 'queue', name: 'other' } });
  await again.consume('q');
  expect([again.texts.map((text) => text[0]), pair.lengthOf('other')]).toEqual([['a', 'c', 'b'], 1]);
});

test('a replayed transaction beside an idle consumer goes on if none of its commands is missing, and so do later ones', async () => {
  const { pair, client, reconnect } = await connected();
  const commits = async (again: OpenWireClient, value: number, [begin, send, commit]: number[]) => {
    const transactionId = { kind: 'LocalTransactionId', value } as const;
    again.write(
      { kind: 'TransactionInfo', transactionId, step: TRANSACTION.begin, commandId: begin },
      { ...client.message('q', 'a'), transactionId, commandId: send },
      {
        kind: 'TransactionInfo',
        transactionId,
        step: TRANSACTION.commit,
        commandId: commit,
        responseRequired: true,
      },
    );
    await pair.run(400);
    return again.commands.at(-1)?.kind === 'Response';
  };
  const first = await reconnect();
  await first.consume('idle');
  expect(await commits(first, 1, [100, 101, 102])).toBe(true);
  const second = await reconnect();
  await second.consume('idle');
  expect([await commits(second, 2, [103, 104, 106]), await commits(second, 3, [107, 108, 110])]).toEqual([
    false,
    true,
  ]);
  expect(pair.lengthOf('q')).toBe(2);
});

/** The client has had a message, and replays its consumer. */
async function replayedConsumer() {
  const { pair, client, reconnect } = await connected();
  await client.request(client.message('q', 'a'));
  await client.consume('q');
  const again = await reconnect();
  await again.consume('q', { prefetch: 0 });
  const endReplay = () =>
    again.write({ kind: 'ConsumerControl', consumerId: again.consumerId, prefetch: 1_000 });
  const textsAfter = (ms: number) => pair.run(ms).then(() => again.texts);
  return { again, endReplay, textsAfter };
}

test.each(['rollback', 'commit'] as const)(
  'no message arrives while a client handles the %s of its last replayed transaction',
  async (end) => {
    const { again, endReplay, textsAfter } = await replayedConsumer();
    const [first, last] = [again.begin(), again.begin()];
    endReplay();
    again.write(first[end]);
    expect(await textsAfter(200)).toEqual([]);
    const answer = again.ask(last[end]);
    expect(await textsAfter(90)).toEqual([]);
    expect(answer()).not.toBe('no answer');
    expect(await textsAfter(60)).toEqual(['a*']);
  },
);

test('no message arrives before the server has read the rollback behind a slow part of the replay', async () => {
  const { pair, client, reconnect } = await connected();
  await client.request(client.message('q', 'a'));
  const again = await reconnect();
  const transactionId = { kind: 'LocalTransactionId', value: 1 } as const;
  again.write(
    ...['q', 'new1', 'new2', 'new3'].map(
      (name, value) =>
        ({
          kind: 'ConsumerInfo',
          consumerId: { ...again.consumerId, value },
          destination: { kind: 'queue', name },
          prefetch: 1,
        }) as const,
    ),
    { kind: 'TransactionInfo', transactionId, step: TRANSACTION.begin },
    { kind: 'TransactionInfo', transactionId, step: TRANSACTION.rollback, responseRequired: true },
  );
  await pair.run(400);
  expect(again.commands.slice(-2).map(({ kind }) => kind)).toEqual(['Response', 'MessageDispatch']);
});

test('without a replayed transaction, a consumer does not wait', async () => {
  const { again, endReplay, textsAfter } = await replayedConsumer();
  endReplay();
  again.begin();
  expect(await textsAfter(50)).toEqual(['a*']);
});

test('a replayed transaction that stays open only delays a pull, even one that does not wait', async () => {
  const { again, textsAfter } = await replayedConsumer();
  again.begin();
  again.write({ kind: 'MessagePull', consumerId: again.consumerId, timeout: -1 });
  expect([await textsAfter(450), await textsAfter(100), again.dispatches.length]).toEqual([[], ['a*'], 1]);
});

test('a program that keeps rolling back after a failover still gets its messages', async () => {
  const { pair, client, reconnect } = await connected();
  await client.request(client.message('q', 'a'));
  const again = await reconnect();
  const destination = { kind: 'queue', name: 'q' } as const;
  again.write(again.begin().rollback, {
    kind: 'ConsumerInfo',
    consumerId: again.consumerId,
    destination,
    prefetch: 1,
  });
  for (let ms = 0; ms < 700; ms += 50) {
    again.write(again.begin().rollback);
    await pair.run(50);
  }
  expect(again.texts).toEqual(['a']);
});

test.each(['switchover', 'stop'] as const)(
  'a %s stores every send of a producer that does not wait',
  async (how) => {
    const { pair, client } = await connected();
    let sent = 0;
    const send = (): void => {
      if (client.isEnded) return;
      client.write(...Array.from({ length: 5 }, () => client.message('q', `${(sent += 1)}`)));
      pair.clock.after(0.5, send);
    };
    send();
    await pair.run(20);
    if (how === 'switchover') await pair.takeOver(how);
    else {
      pair.primary.stop('a test');
      await pair.until(() => pair.secondary.port.isOpen, 30_000);
    }
    expect([client.isEnded, pair.lengthOf('q')]).toEqual([true, sent]);
  },
);

test('a switchover during a memory alarm stores the sends that the alarm has held up', async () => {
  const { pair, client } = await connected();
  pair.server.connections.memoryAlarm.raise();
  await pair.run(10);
  const { producerId } = client.message('q', '');
  client.write({ kind: 'ProducerInfo', producerId });
  for (const text of ['a', 'b'.repeat(200_000), 'c']) client.write(client.message('q', text));
  await pair.run(400);
  expect(pair.lengthOf('q') ?? 0).toBe(0);
  await pair.takeOver('switchover');
  expect(pair.lengthOf('q')).toBe(3);
});

test('a client that is sent away meanwhile gets no answer on a new connection, and its messages have not failed', async () => {
  const { pair, client } = await connected();
  await client.request({ kind: 'ProducerInfo', producerId: { ...client.consumerId, kind: 'ProducerId' } });
  await client.request(client.message('q', 'a'));
  await client.consume('q');
  void pair.server.connections.drain();
  await pair.until(() => client.isEnded, 2_000);
  const again = new OpenWireClient(pair, client.id);
  await pair.run(1_000);
  expect([client.isEnded, again.commands]).toEqual([true, []]);
  pair.server.connections.undrain();
  await again.logIn({ isReconnect: true });
  await again.consume('q');
  expect(again.messages[0]?.properties?.toString()).toContain('redeliveryDelay');
});

test('a commit that has begun gets its answer in a switchover, and a later one is not made', async () => {
  const { pair, client } = await connected();
  await client.request({ kind: 'ProducerInfo', producerId: { ...client.consumerId, kind: 'ProducerId' } });
  let answer = () => 'ok';
  let confirmed = -1;
  const commitNext = (): void => {
    if (answer() === 'ok') {
      const transaction = client.begin();
      confirmed += 1;
      client.write(client.message('q', 'a', transaction));
      answer = client.ask(transaction.commit);
    }
    if (!client.isEnded) pair.clock.after(0.1, commitNext);
  };
  commitNext();
  await pair.until(() => confirmed > 3, 1_000);
  await pair.takeOver('switchover');
  expect([answer(), pair.lengthOf('q')]).toEqual(['no answer', confirmed]);
});

test('a producer gets its window back after a failover, and more until it sends', async () => {
  const { pair, client, reconnect } = await connected();
  const info = {
    kind: 'ProducerInfo',
    producerId: { ...client.consumerId, kind: 'ProducerId' },
    windowSize: 5_000,
  } as const;
  const given = ({ commands }: OpenWireClient): number =>
    commands.reduce((sum, one) => sum + (one.kind === 'ProducerAck' ? one.size : 0), 0);
  await client.request(info);
  const busy = await reconnect();
  busy.write(info, busy.message('q', 'a'));
  await pair.run(5_000);
  expect([given(client), given(busy)]).toEqual([0, 5_000 + 1_024 + 5]);
  const blocked = await reconnect();
  blocked.write(info);
  await pair.run(5_000);
  expect(given(blocked)).toBeGreaterThan(5_000 + 16 * 1024 * 1024);
});
