/**
 * A pair that is blocked on purpose says what to do, and that works. Source: PROTOCOL.md §6.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { pairVerdict } from '../../src/core/verdict/index.ts';
import { pairDirectory } from '../../src/io/witness/directory.ts';
import { addHostedPair, removeHostedPair } from '../../src/io/witness/index.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { protectedPair, Traffic } from '../support/processes/traffic.ts';
import { PAIR } from '../support/processes/witness-process.ts';
import { WitnessedPair } from '../support/processes/witnessed-pair.ts';
import type { PairVerdict } from '../../src/reports/index.ts';

/** Waits for this advice, or for this word. */
const advises = (pair: PairUnderTest, advice: string): Promise<PairVerdict> =>
  pair.until(advice, async () => {
    const [primary = null, secondary = null] = await Promise.all(SERVERS.map((name) => pair.status(name)));
    const found = pairVerdict({ primary, secondary });
    return found.word === advice || found.todo.includes(advice) ? found : null;
  });

async function kill(pair: PairUnderTest, names: readonly ServerName[]): Promise<void> {
  for (const name of names) pair.server(name).kill('SIGSTOP');
  for (const name of names) pair.server(name).kill('SIGKILL');
  for (const name of names) await pair.server(name).ended;
}

const copy = (from: string, to: string): void => void execFileSync('cp', ['-a', '--sparse=always', from, to]);

test.each(['active', 'passive'] as const)(
  "the %s server's block is damaged while both are stopped",
  async (role) => {
    const { pair, [role]: name } = await protectedPair();
    const traffic = await Traffic.start(pair, 25);
    await kill(pair, SERVERS);
    const block = `${pair.lockFile}.${name}`;
    await writeFile(block, '?'.repeat(20_000));
    pair.start('primary');
    await advises(pair, 'Start the secondary');
    pair.start('secondary');
    await advises(pair, `delete ${block}`);
    await rm(block);
    await advises(pair, 'PROTECTED');
    await traffic.expectNothingLost();
  },
);

test.each(['both servers are', 'the standby is'])(
  "the witness's record is damaged while %s stopped",
  async (which) => {
    const site = await WitnessedPair.start(25);
    const { pair, witness, active, passive } = site;
    const stopped = which === 'the standby is' ? [passive] : SERVERS;
    await kill(pair, stopped);
    if (stopped.length === 1) await pair.waitForState(active, 'STANDALONE');
    await witness.end('SIGKILL');
    for (const name of ['copy-1', 'copy-2'])
      await writeFile(join(pairDirectory(witness.directory, PAIR.name), name), '?');
    await witness.start();
    for (const name of stopped) pair.start(name);
    await advises(pair, 'run lockstep witness remove and lockstep witness add');
    await removeHostedPair(witness.directory, PAIR.name);
    await addHostedPair(witness.directory, PAIR);
    await site.waitUntilProtected();
    await site.expectNothingLost();
  },
);

test.each(['deleted', 'restored'])('the only store that the record names is %s', async (fate) => {
  const { pair, active, passive } = await protectedPair();
  const traffic = await Traffic.start(pair, 25);
  await kill(pair, SERVERS);
  const store = pair.storePath(active);
  copy(store, `${store}.snapshot`);
  pair.start(active);
  await traffic.waitForAcks(20);
  await traffic.expectNothingLost();
  await kill(pair, [active]);
  await rm(store, { recursive: true });
  if (fate === 'restored') copy(`${store}.snapshot`, store);
  for (const name of SERVERS) pair.start(name);

  const { todo, means } = await advises(pair, 'Neither store has all messages');
  expect(means).toContain('may be missing');
  const [, older, newer] = /stop the (\w+) and run lockstep force-active (\w+)/.exec(todo) ?? [];
  if (fate === 'deleted') expect(newer).toBe(passive);
  await kill(pair, [older]);
  expect(await pair.run('force-active', newer, ['--why', fate], `${older} is off\n`)).toMatchObject({
    code: 0,
  });
  pair.start(older);
  await advises(pair, 'PROTECTED');
});

test("the share has another pair's record", async () => {
  const [{ pair }, other] = [await protectedPair(), await protectedPair()];
  const traffic = await Traffic.start(pair, 25);
  for (const one of [pair, other.pair]) await kill(one, SERVERS);
  const share = dirname(pair.lockFile);
  copy(`${dirname(other.pair.lockFile)}/.`, share);
  for (const name of SERVERS) pair.start(name);
  await advises(pair, 'delete the lock file and the files whose names begin like it');
  for (const name of await readdir(share)) await rm(join(share, name), { force: true });
  await advises(pair, 'PROTECTED');
  await traffic.expectNothingLost();
});
