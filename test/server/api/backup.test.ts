/** A backup has everything that AMQP clients have left in the store. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import { CURRENT_FORMATS } from '../../../src/core/pair/index.ts';
import { openLmdbState } from '../../../src/io/store/index.ts';
import { restoreBackup, salvageMessages, type SalvagedMessage } from '../../../src/rescue/index.ts';
import { AmqpPair, modified, selectorFilter, textMessage } from '../../support/memory/amqp-pair.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import { EndpointHarness } from './endpoint-harness.ts';

test('a restored store has the same messages, subscriptions, failures and duplicate IDs, and salvage can read it', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  await client.consume('topic://t', { durable: 2, expiryPolicy: 'never', filters: selectorFilter('a = 1') });
  await pair.fill('q', textMessage('urgent', { priority: 9, application_properties: { _AMQ_DUPL_ID: 'x' } }));
  await pair.fill('topic://t', textMessage('grouped', { group_id: 'g', application_properties: { a: 1 } }));
  await client.consume('q');
  client.dispose(1, modified(true, false, new Map([['x-opt-try', 'first']])));
  await client.answers();
  const { broker, replication } = pair.server;
  const home = await scratchDirectory('backup');
  const [file, root] = [join(home, 'pair.backup'), join(home, 'store')];
  const operator = new EndpointHarness({
    replication,
    clock: { wall: () => 1 },
    profile: { server: 'primary', pair: { name: 'plant' } },
  });
  const parts: Uint8Array[] = [];
  const taken = operator.request('POST /backup', {}).then(async (answer) => {
    for await (const part of (answer as unknown as { bytes: AsyncIterable<Uint8Array> }).bytes)
      parts.push(part);
  });
  await new Promise((resolve) => setImmediate(resolve));
  await pair.run(400);
  await taken;
  await writeFile(file, Buffer.concat(parts));

  const journal = { segmentSize: 1024 ** 2, retain: 0 };
  const log = { write: () => undefined };
  const head = await restoreBackup({ file, root, replaces: false, journal, program: 'test', log });
  expect(head.uses).toEqual(CURRENT_FORMATS);
  const path = join(root, (await readFile(join(root, 'current'), 'utf8')).trim());
  const found: SalvagedMessage[] = [];
  await salvageMessages({ kind: 'store', path }, home, async (batch) => void found.push(...batch));
  expect(found.map(({ content }) => content)).toMatchObject([
    { address: '$queue/q', header: { format: 'amqp', priority: 9 } },
    { address: 't', header: { format: 'amqp', groupId: 'g' } },
  ]);
  const state = await openLmdbState(join(path, 'state'));
  onTestFinished(() => state.close());
  const restored = new Broker();
  restored.load(state);
  expect(restored.digest()).toBe(broker.digest());
});
