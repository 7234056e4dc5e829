/** What only a retired site had is listed once and in order. Source: docs/operate/second-site.md. */
import { expect, test } from 'vitest';
import { readTimelines, withLostMessages } from '../../src/archive/index.ts';
import { toMqtt } from '../../src/core/translation/index.ts';
import { textMessage } from '../support/memory/amqp-pair.ts';
import { TracedPair } from './traced-pair.ts';

test('lists what came after the promotion and still waits, in queues and in sessions', async () => {
  const traced = await TracedPair.start();
  const { pair, archive } = traced;
  for (const [name, topic] of [
    ['one', 'news'],
    ['two', 'news'],
    ['panel', 'state'],
  ]) {
    const client = pair.client(name, false);
    await (await client.connect()).subscribe(topic);
    if (topic === 'news') client.disconnect();
  }
  const shop = await pair.connect({ containerId: 'shop' });
  const send = async (address: string, text: string) =>
    shop.sendAll(await shop.sender(address), [textMessage(text)]);
  await send('/queue/orders', 'before');
  await traced.catchUp();
  const after = archive.position.last.seq;
  await send('/queue/orders', 'first');
  await send('/topic/news', 'second');
  await send('/topic/state', 'consumed');
  await send('/queue/invoices', 'third');
  await send('/queue/orders', 'fourth');
  await traced.catchUp();

  const found: unknown[] = [];
  await withLostMessages(
    await readTimelines(archive.directory),
    { after, scratch: archive.directory },
    async ({ read }) => {
      await read(async (batch) => {
        for (const { content, queue } of batch)
          found.push([Buffer.from(toMqtt(content).payload).toString(), queue ?? content.address]);
      });
    },
  );
  expect(found).toEqual([
    ['first', 'orders'],
    ['second', 'news'],
    ['third', 'invoices'],
    ['fourth', 'orders'],
  ]);
});
