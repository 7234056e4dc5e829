/** The memory for deliveries never stops a client that acknowledges in batches by itself. Source: docs/reference/limits.md. */
import { expect, test } from 'vitest';
import { DELIVERY_BYTES } from '../../../../src/runtime/connections/delivery/delivery-budget.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';

/** The memory has space for `DELIVERIES`, of which a consumer may have `SHARE`. */
const [DELIVERIES, SHARE, PREFETCH, SENT] = [20, 16, 100, 200];

async function consuming(address: string, optimizesAcks: boolean) {
  const pair = await AmqpPair.start({ deliveryBytesMax: 2 * DELIVERIES * DELIVERY_BYTES });
  const [producer, client] = [await OpenWireClient.connect(pair), await OpenWireClient.connect(pair)];
  await client.consume(address, { prefetch: PREFETCH, optimizesAcks });
  producer.write(...Array.from({ length: SENT }, (_, n) => producer.message(address, `${n}`)));
  await pair.run(400);
  return { pair, client };
}

test.each([
  ['DUPS_OK_ACKNOWLEDGE', 'topic://t', false, 50],
  ['optimizeAcknowledge', 'q', true, 65],
])('a consumer with %s gets enough for its acknowledgement', async (_, address, optimizesAcks, batch) => {
  const { pair, client } = await consuming(address, optimizesAcks);
  await pair.run(6_000);
  for (let from = 0; from + batch <= client.messages.length; from += batch)
    await client.request(client.ack(client.messages.slice(from, from + batch)));
  expect(client.messages).toHaveLength(SENT);
});

test('a slow subscriber that acknowledges each message keeps to its share', async () => {
  const { pair, client } = await consuming('topic://t', false);
  await client.request(client.ack(client.messages.slice(0, 1)));
  await pair.run(20_000);
  expect(client.messages.length - 1).toBeLessThanOrEqual(SHARE);
});

test('a memory alarm holds up such a consumer until it ends', async () => {
  const { pair, client } = await consuming('topic://t', false);
  const { memoryAlarm } = pair.server.connections;
  memoryAlarm.raise();
  await pair.run(6_000);
  expect(client.messages.length).toBeLessThanOrEqual(SHARE);
  memoryAlarm.clear();
  await pair.run(6_000);
  expect(client.messages).toHaveLength(PREFETCH / 2);
});
