/** `prefetchMax` limits an OpenWire consumer, and never stops it. Source: docs/reference/queues.md, "Highest prefetch". */
import { expect, test } from 'vitest';
import { ACK } from '../../../../src/core/openwire/index.ts';
import { splitAddress } from '../../../../src/core/translation/index.ts';
import { queuesFrom } from '../../../../src/runtime/queues/index.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';

async function limitedTo2(queued = 30) {
  const pair = await AmqpPair.start({ queues: queuesFrom({ q: { from: [], prefetchMax: 2 } }) });
  if (queued > 0) await pair.fill('q', ...Array.from({ length: queued }, (_, n) => `${n}`));
  return { pair, client: await OpenWireClient.connect(pair) };
}

const pullOf = ({ consumerId }: OpenWireClient) => ({ kind: 'MessagePull', consumerId, timeout: 0 }) as const;

function openAndPull(client: OpenWireClient): Promise<string> {
  const { consumerId } = client;
  client.write({ kind: 'ConsumerInfo', consumerId, destination: splitAddress('q'), prefetch: 1_000 });
  return client.request(pullOf(client));
}

/** Each prefetch that it was told, and a dot for each message. */
const historyOf = ({ commands }: OpenWireClient): string =>
  commands
    .map((one) => (one.kind === 'ConsumerControl' ? one.prefetch : one.kind === 'MessageDispatch' ? '.' : ''))
    .join('');

test('a consumer that does not pull is told the limit before its first message', async () => {
  const { client } = await limitedTo2();
  await client.consume('q');
  expect(historyOf(client)).toBe('02..');
});

test('a consumer that pulls gets one more for each pull, and none for being slow', async () => {
  const { pair, client } = await limitedTo2();
  await openAndPull(client);
  await pair.run(60_000);
  expect(historyOf(client)).toBe('0..');
  await client.request(pullOf(client));
  expect(historyOf(client)).toBe('0...');
  await client.request(client.ack(client.messages.slice(0, 2)));
  expect(historyOf(client)).toBe('0....');
});

test('a consumer that pulls is told the limit before a message that may arrive expired', async () => {
  const { client } = await limitedTo2(0);
  await openAndPull(client);
  for (const expiration of [60_001, 501])
    await client.request(client.message('q', 'a', { timestamp: 1, expiration }));
  expect(historyOf(client)).toBe('0.2.');
});

test.each(['together', 'individually'])(
  'a listener that acknowledges five messages %s waits only for its first batch',
  async (how) => {
    const { pair, client } = await limitedTo2();
    await client.consume('q');
    await pair.run(15_000);
    expect(client.messages).toHaveLength(8);
    for (const from of [0, 5, 10]) {
      const batch = client.messages.slice(from, from + 5);
      if (how === 'together') client.write(client.ack(batch));
      else client.write(...batch.map((one) => client.ack([one], { ackType: ACK.individual })));
      await pair.run(400);
      expect(client.messages).toHaveLength(from + 10);
    }
  },
);

test('a slow listener returns to the limit after its first message, and stays there', async () => {
  const { pair, client } = await limitedTo2();
  await client.consume('q');
  const held: number[] = [];
  for (let done = 0; done < 6; done += 1) {
    await pair.run(10_000);
    held.push(client.messages.length - done);
    client.write(client.ack(client.messages.slice(done, done + 1)));
  }
  expect(held).toEqual([4, 3, 2, 2, 2, 2]);
});

test('the limit of a busy listener stays while another consumer takes all messages', async () => {
  const { pair, client } = await limitedTo2(2);
  await client.consume('q');
  const other = await OpenWireClient.connect(pair);
  await other.consume('q');
  await pair.run(20_000);
  await pair.fill('q', 'a', 'b');
  await pair.run(400);
  expect([client.messages.length, other.texts]).toEqual([2, ['a', 'b']]);
});

test('a replayed consumer is told nothing, and its repeated pull does not stop it', async () => {
  const { pair } = await limitedTo2();
  const client = new OpenWireClient(pair);
  const connectionId = { kind: 'ConnectionId', connection: client.id } as const;
  client.write({ kind: 'ConnectionInfo', connectionId, isFaultTolerant: true, isReconnect: true });
  await openAndPull(client);
  const before = client.messages.length;
  await pair.run(6_000);
  expect(historyOf(client)).toBe('.'.repeat(before + 2));
});

test.each([
  { earlier: 1_000, gets: ['a', 'b'] },
  { earlier: 0, gets: [] },
])(
  'a consumer that had the prefetch $earlier and is restored with 0 for good gets $gets',
  async ({ earlier, gets }) => {
    const pair = await AmqpPair.start({ queues: queuesFrom({ q: { from: [] } }) });
    const first = await OpenWireClient.connect(pair);
    const consumer = {
      kind: 'ConsumerInfo',
      consumerId: first.consumerId,
      destination: splitAddress('q'),
    } as const;
    await first.request({ ...consumer, prefetch: earlier });
    let client = first;
    // The second connection is lost too.
    for (let cuts = 0; cuts < 2; cuts += 1) {
      client.socket.close();
      client = new OpenWireClient(pair, first.id);
      const connectionId = { kind: 'ConnectionId', connection: first.id } as const;
      client.write({ kind: 'ConnectionInfo', connectionId, isFaultTolerant: true, isReconnect: true });
      await client.request({ ...consumer, prefetch: 0 });
    }
    await pair.fill('q', 'a', 'b');
    expect(client.texts).toEqual([]);
    await pair.run(3_000);
    expect(client.texts).toEqual(gets);
  },
);
