/**
 * The settings of queues, as commands show them. Source: docs/reference/queues.md.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const QUEUES = 'queues={ orders: { failuresMax: 20 } }';

const queue = (pair: PairUnderTest, command: string, ...words: string[]) =>
  pair.run(`queue ${command} --on`, 'primary', words);
const shown = async (pair: PairUnderTest, name: string) =>
  (await queue(pair, 'show', name)).output.replace(/ +/g, ' ');

test('queues have backoff by default, also those that come after a failover', async () => {
  const { pair, active, passive } = await protectedPair([QUEUES]);
  expect(await queue(pair, 'pause', 'orders')).toMatchObject({ code: 0 });
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  expect(await queue(pair, 'create', 'later')).toMatchObject({ code: 0 });
  for (const name of ['orders', 'later'])
    expect(await shown(pair, name)).toContain('redeliveryDelay 1 s default');
  expect((await pair.run('status', passive)).output.replace(/\s+/g, ' ')).toMatch(/orders: .*paused/i);
});

test('naming a queue with messages as a dead-letter queue gives a warning', async () => {
  const { pair } = await protectedPair([QUEUES]);
  await pair.run('pub --on', 'primary', ['$queue/orders', 'three pumps']);
  const created = await queue(pair, 'create', 'jobs', '--dead-letter-queue', 'orders', '--yes');
  expect(created.output).toContain('its 1 message counts as dead');
  const second = await queue(pair, 'create', 'more', '--dead-letter-queue', 'orders');
  expect(second).toMatchObject({ code: 0, output: expect.not.stringContaining('as dead') });
});
