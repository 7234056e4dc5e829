/**
 * Queues with a real pair and real clients. Source: docs/QUEUES.md.
 *
 * @module-tag slow
 */
import type { MqttClient } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const QUEUE = '$queue/orders';
const POISON = 'poison';

/** Reads the queue. While `isFragile` is set, the poison message makes it drop its connection. */
class Worker {
  readonly done = new Set<string>();
  readonly client: MqttClient;
  isFragile = true;

  constructor(pair: PairUnderTest, clientId: string) {
    this.client = connect(pair, { clientId, protocolVersion: 5 });
    this.client.handleMessage = ({ payload }, acknowledge) => {
      const text = payload.toString();
      // Sends the acknowledgements of earlier messages, but no DISCONNECT.
      if (text === POISON && this.isFragile) return void this.client.stream.end();
      this.done.add(text);
      acknowledge();
    };
  }

  async start(): Promise<void> {
    await connected(this.client);
    await this.client.subscribeAsync(QUEUE, { qos: 1 });
  }
}

test('two consumers share a queue: nothing is lost when the active server is killed, and a poisonous message becomes a dead letter', async () => {
  const { pair, active, passive } = await protectedPair(['queues={ orders: { failuresMax: 3 } }']);
  await pair.until('the declared queue', async () => {
    const { queues } = await pair.client(active).get('/declared-queues');
    return queues.some(({ state }) => state === 'ready') || null;
  });
  const workers = ['left', 'right'].map((name) => new Worker(pair, name));
  const publisher = connect(pair, { clientId: 'shop' });
  onTestFinished(() => {
    for (const client of [publisher, ...workers.map((worker) => worker.client)]) client.end(true);
  });
  await Promise.all([connected(publisher), ...workers.map((worker) => worker.start())]);

  const orders = Array.from({ length: 400 }, (_, n) => `order ${n}`);
  const send = (texts: readonly string[]): Promise<unknown> =>
    Promise.all(texts.map((text) => publisher.publishAsync(QUEUE, text, { qos: 1 })));
  await send([...orders.slice(0, 100), POISON, ...orders.slice(100, 200)]);
  const sent = send(orders.slice(200));
  pair.server(active).kill('SIGKILL');
  await sent;

  await pair.until('an empty queue with one dead letter', async () => {
    const { queues } = await pair.client(passive).get('/declared-queues');
    return queues.some(({ messages, deadLetters }) => messages === 0 && deadLetters === 1) || null;
  });
  expect([...new Set(workers.flatMap(({ done }) => [...done]))].sort()).toEqual([...orders].sort());
  for (const { done } of workers) expect(done.size).toBeGreaterThan(0);
  const { output } = await pair.run('queue show orders --on', passive);
  expect(output).toMatch(/^orders {2}0 messages; 2 consumers; 1 dead letter$/m);
  expect(output).toMatch(
    /^dead letter .* '\$queue\/orders' {2}the connections of its readers were lost {2}poison$/m,
  );
  expect((await pair.run('status', passive)).output).toMatch(
    /1 queue with 0 messages and 1 dead letter|orders: 0 messages; 2 consumers/,
  );
  expect((await pair.run('clients list', passive)).output).toMatch(
    /^queue orders: 0 messages; 2 consumers; 1 dead/m,
  );

  // Once the workers can process the message, it returns to the queue.
  for (const worker of workers) worker.isFragile = false;
  expect(await pair.run('queue return orders --on', passive)).toEqual({
    code: 0,
    output: '1 dead letter returned to orders',
  });
  await pair.until('the message', async () =>
    Promise.resolve(workers.some(({ done }) => done.has(POISON)) || null),
  );
});
