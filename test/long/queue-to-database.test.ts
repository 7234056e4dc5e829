/**
 * A real pair forwards a queue with bad messages to PostgreSQL, and another to an HTTP service.
 *
 * @module-tag long
 */
import { expect, onTestFinished, test } from 'vitest';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { protectedPair } from '../support/processes/traffic.ts';
import { startDatabase } from '../support/servers/database.ts';
import { HttpReceiver } from '../system/forwarding/http-receiver.ts';
import { asideOf, failOver, forwardsSetting, waitUntilEmpty } from '../system/forwarding/operations.ts';

test('good messages pass more bad ones than the forward prefetches, through a failover, and only those are dead letters', async () => {
  const [database, service] = [await startDatabase(), await HttpReceiver.start()];
  await database.run("create table orders (n serial, body text check (body not like 'bad%'))");
  service.refuses = (payload) => payload.startsWith('bad');
  const { pair } = await protectedPair([
    `queues=${JSON.stringify({ ROWS: { from: ['orders'] }, POSTS: { from: ['orders'] } })}`,
    forwardsSetting({
      rows: {
        from: '$queue/ROWS',
        to: database.url,
        inFlightMax: 10,
        sql: { table: 'orders', columns: { body: 'text' } },
      },
      posts: { from: '$queue/POSTS', to: service.address, inFlightMax: 10 },
    }),
  ]);
  const shop = connect(pair, { clientId: 'shop' });
  onTestFinished(() => shop.endAsync(true));
  await connected(shop);
  const sent = Array.from({ length: 600 }, (_, n) => `${n % 300 < 100 ? 'bad' : 'good'} ${n}`);
  await Promise.all(sent.map((payload) => shop.publishAsync('orders', payload, { qos: 1 })));
  await failOver(pair);
  await waitUntilEmpty(pair);

  const good = sent.filter((payload) => payload.startsWith('good'));
  expect((await database.run('select body from orders order by n')).map(({ body }) => body)).toEqual(good);
  expect(new Set(service.taken)).toEqual(new Set(good));
  expect(await asideOf(pair)).toEqual([200, 200]);
});
