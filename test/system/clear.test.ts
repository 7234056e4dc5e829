/**
 * `server.sh clear`. Source: PROTOCOL.md §2 Clear.
 *
 * @module-tag integration
 */
import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { freshPair, protectedPair, Traffic } from '../support/processes/traffic.ts';
import { witnessSettings, WitnessUnderTest } from '../support/processes/witness-process.ts';

test('one cleared server copies from the other, and two start afresh with the primary', async () => {
  const { pair } = await protectedPair();
  expect(await pair.run('queue create orders --on', 'primary', ['--yes'])).toMatchObject({ code: 0 });
  expect(await pair.run('server clear', 'primary')).toMatchObject({
    code: 5,
    output: expect.stringContaining('is running'),
  });
  pair.server('primary').kill('SIGKILL');
  await pair.waitForState('secondary', 'STANDALONE');
  const { code, output } = await pair.run('server clear', 'primary');
  expect([code, output]).toEqual([0, expect.stringMatching(/Users,\srules/)]);
  pair.start('primary');
  await pair.waitUntilProtected();
  await expect.poll(async () => (await pair.status('primary'))?.queues).toMatchObject([{ name: 'orders' }]);

  await pair.end();
  expect(await pair.run('server clear', 'primary', [], 'yes\n')).toMatchObject({ code: 5 });
  for (const name of SERVERS)
    expect(await pair.run('server clear', name, [], `clear ${name}\n`)).toMatchObject({ code: 0 });
  expect(await pair.startBoth(['secondary', 'primary'])).toMatchObject({ active: 'primary' });
  expect((await pair.status('primary'))?.queues).toBeUndefined();
  expect((await pair.run('salvage list --on', 'secondary')).output).toContain('whole store');
  expect((await pair.status('secondary'))?.salvage).toBeUndefined();
});

test(
  'with a witness, a store that has vanished and one that is damaged are cleared too',
  { tags: ['long'] },
  async () => {
    const port = await freePorts(1);
    const pair = await freshPair(witnessSettings(port));
    const witness = new WitnessUnderTest(pair, port);
    onTestFinished(() => witness.end('SIGKILL'));
    await witness.startEmpty();
    await pair.startBoth();
    const { storeId = '' } = (await pair.status('secondary'))?.store ?? {};
    await pair.end();
    await rm(pair.storePath('primary'), { recursive: true });
    await writeFile(join(pair.storePath('secondary'), storeId, 'identity.json'), 'damaged');
    for (const name of SERVERS)
      expect(await pair.run('clear', name, ['--confirm', `clear ${name}`])).toMatchObject({ code: 0 });
    expect(await readdir(pair.storePath('secondary'))).toContain(`${storeId}.aside-1`);
    expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
    await (await Traffic.start(pair, 50)).expectNothingLost();
  },
);
