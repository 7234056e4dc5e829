/**
 * What JMS programs get from a real pair after a takeover, a full subscription and a move. Source: docs/reference/queues.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import rhea, { type Connection, type EventContext, type Message, type Receiver } from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { forms } from '../support/forms.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { addListeners } from './stores/amqp-contents.ts';

async function start(...settings: string[]) {
  const pair = await freshPair(settings);
  const ports = await addListeners(pair, 'amqp');
  const { active, passive } = await pair.startBoth();
  const connect = (server = active): Connection => {
    const connection = rhea
      .create_container({ id: 'shop' })
      .connect({ host: '127.0.0.1', port: ports[server] });
    onTestFinished(() => void connection.set_reconnect(false));
    return connection.on('disconnected', () => undefined).on('error', () => undefined);
  };
  return { pair, active, passive, connect };
}

/** Returns a function that says how many messages were accepted so far. */
function send(connection: Connection, to: string, count: number, more = {}): () => number {
  const sender = connection.open_sender(to);
  let [sent, accepted] = [0, 0];
  sender.on('accepted', () => (accepted += 1));
  sender.on('sendable', () => {
    while (sender.sendable() && sent < count) sender.send({ body: sent++, to, durable: true, ...more });
  });
  return () => accepted;
}

function receive(receiver: Receiver, count: number): Promise<Message[]> {
  const messages: Message[] = [];
  return new Promise((resolve) =>
    receiver.on(
      'message',
      ({ message }: EventContext) => messages.push(message) === count && resolve(messages),
    ),
  );
}

for (const { count, tags } of forms(5_000, 100_000))
  test(
    `after kill -9, at most 1,000 of ${count} messages are marked, and the prefetched ones are`,
    { tags },
    async () => {
      const { pair, active, passive, connect } = await start();
      const connection = connect();
      const consumer = connection.open_receiver({ source: 'queue://q', credit_window: 0, autoaccept: false });
      consumer.add_credit(10);
      const prefetched = receive(consumer, 10);
      await expect.poll(send(connection, 'queue://q', count), { timeout: 120_000 }).toBe(count);
      await prefetched;
      pair.server(active).kill('SIGKILL');
      await pair.waitForState(passive, 'STANDALONE');
      const all = await receive(connect(passive).open_receiver('queue://q'), count);
      const marked = all
        .filter(({ delivery_count = 0 }) => delivery_count > 0)
        .map(({ body }) => Number(body));
      expect(marked.slice(0, 10)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
      expect(marked.length).toBeLessThanOrEqual(1_000);
    },
  );

test('the status names a subscription that fills up, and a full one refuses further messages', async () => {
  const { pair, active, connect } = await start(
    'durableSubscriptions.whenFull=refuse',
    'mqtt.queueMessagesMax=100',
  );
  const source = { address: 'topic://news', durable: 2, expiry_policy: 'never' };
  const subscriber = connect().open_receiver({ name: 'news', source, credit_window: 0 });
  await once(subscriber, 'receiver_open');
  await expect.poll(send(subscriber.connection, source.address, 60)).toBe(60);
  const status = async () => (await pair.run('status', active)).output.replace(/\s+/g, ' ');
  await expect.poll(status).toMatch(/subscription#shop#news.*60 % full/);
  const accepted = send(subscriber.connection, source.address, 90);
  await expect.poll(accepted).toBe(40);
  await expect.poll(status).toMatch(/subscription#shop#news.*; full/);
  subscriber.add_credit(100);
  expect((await receive(subscriber, 100))[0]?.body).toBe(0);
});

test('a moved message names its new queue, and as a dead letter it does not wait for its delay', async () => {
  const { pair, active, connect } = await start('queues={ next: {} }');
  const connection = connect();
  const delay = { message_annotations: { 'x-opt-delivery-delay': rhea.types.wrap_long(3_600_000) } };
  await expect.poll(send(connection, 'queue://first', 1, delay)).toBe(1);
  for (const [from, to] of [
    ['first', 'next'],
    ['next', 'DLQ.next'],
  ] as const)
    expect(await pair.run('queue move --on', active, [from, '--all', '--to', to, '--yes'])).toMatchObject({
      code: 0,
    });
  expect(await receive(connection.open_receiver('queue://DLQ.next'), 1)).toMatchObject([
    { to: 'queue://next' },
  ]);
});
