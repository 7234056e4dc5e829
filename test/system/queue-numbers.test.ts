/**
 * A hung consumer in the terminal and in an alert of a real pair, and its history after a failover.
 * Source: docs/operate/queues.md.
 *
 * @module-tag integration
 */
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { protectedPair } from '../support/processes/traffic.ts';

test('a hung consumer is named everywhere, and the history of its queue survives a failover', async () => {
  const { pair, active, passive } = await protectedPair([
    'queues={ orders: {}, alerts: { from: alerts } }',
    'triggers={ hung: { on: named-queue, when: { cause: notAcknowledging }, message: { topic: alerts } }, alone: { on: named-queue, when: { queue: $share/*, consumers: 0 }, message: { topic: alerts } } }',
  ]);
  const client = await connectAsync({
    host: '127.0.0.1',
    port: pair.ports[active].mqtt,
    clientId: 'billing',
    reconnectPeriod: 0,
  });
  onTestFinished(() => client.endAsync(true));
  client.on('error', () => undefined).handleMessage = () => undefined;
  const away = await connectAsync({
    host: '127.0.0.1',
    port: pair.ports[active].mqtt,
    clientId: 'away',
    clean: false,
  });
  await away.subscribeAsync('$share/g/t', { qos: 1 });
  await away.endAsync();
  for (const order of ['a', 'b', 'c']) await client.publishAsync('$queue/orders', order, { qos: 1 });
  client.subscribe('$queue/orders', { qos: 1 });
  const depthOf = async (name: string) =>
    (await pair.status(active))?.queues?.find((queue) => queue.name === name)?.messages;
  await expect.poll(() => depthOf('alerts'), { timeout: 40_000, interval: 500 }).toBe(2);

  const lockstep = async (words: string): Promise<string> =>
    (await pair.run(words, passive)).output.replaceAll(/\s+/g, ' ');
  for (const words of ['queue show orders --on', 'queue browse alerts --on', 'status --short'])
    expect(await lockstep(words)).toMatch(
      /"billing" \(127\.0\.0\.1:\d+\) holds 3 messages and has acknowledged none/,
    );
  expect(await lockstep('queue list --sort unacknowledged --stalled --on')).toMatch(
    / orders 0 3 0 0 .* not acknowledged alerts 2 .* no consumer/,
  );

  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  for (const range of ['hour', 'day']) {
    const { points } = await pair.client(passive).get('/queue-history', { name: 'orders', range });
    expect(points?.some(({ messages, received }) => messages === 3 && received > 0)).toBe(true);
  }
});
