/** Faults of a real share change the verdict, the commands tell the truth, and the advice works. Source: PROTOCOL.md §4. */
import { execFileSync } from 'node:child_process';
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { pairVerdict, verdict } from '../../src/core/verdict/index.ts';
import { PairUnderTest, shippedTimeouts } from '../support/processes/pair.ts';
import { platform } from '../../src/io/platform/index.ts';
import type { PairVerdict } from '../../src/reports/index.ts';

const LONG = { tags: ['long'], timeout: 240_000 };

async function started(): Promise<PairUnderTest> {
  const pair = await PairUnderTest.create(shippedTimeouts('default'));
  onTestFinished(() => pair.close());
  await pair.startBoth();
  return pair;
}

/** Waits until both servers have the same verdict, for this reason. */
const reaches = (pair: PairUnderTest, why: RegExp): Promise<PairVerdict> =>
  pair.until(String(why), async () => {
    const [primary = null, secondary = null] = await Promise.all(SERVERS.map((name) => pair.status(name)));
    const found = pairVerdict({ primary, secondary });
    return why.test(found.why) && verdict(primary, null).word === verdict(secondary, null).word
      ? found
      : null;
  });
const IN_SYNC = /^both servers are in sync$/;

test('the active server renews its block if the share is restored in place', LONG, async () => {
  const pair = await started();
  const [share, backup] = [dirname(pair.lockFile), `${pair.home}/backup`];
  execFileSync('cp', ['-a', share, backup]);
  expect(await pair.run('switchover', 'primary')).toMatchObject({ code: 0 });
  await reaches(pair, IN_SYNC);
  execFileSync('cp', ['-a', `${backup}/.`, share]);
  await pair.server('secondary').line(/LS_LOCK_BLOCK_RENEWED/);
  await reaches(pair, IN_SYNC);
  pair.server('secondary').kill('SIGKILL');
  await pair.waitForState('primary', 'STANDALONE');
});

test('the pair writes its record again if the files of the share are replaced', LONG, async () => {
  const pair = await started();
  const [share, backup] = [dirname(pair.lockFile), `${pair.home}/backup`];
  execFileSync('cp', ['-a', share, backup]);
  await pair.run('switchover', 'primary');
  await reaches(pair, IN_SYNC);
  const from = pair.server('secondary').lines.length;
  execFileSync('cp', ['-a', '--remove-destination', `${backup}/.`, share]);
  await pair.server('secondary').line(/Secondary Server switched to WAITING/, from);
  await reaches(pair, IN_SYNC);
  const { active, passive } = await pair.waitUntilProtected();
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
});

test('another program locks the relief file, and then the lock file', LONG, async () => {
  const pair = await started();
  const relief = await open(`${pair.lockFile}.after-${(await pair.status('primary'))?.epoch}`, 'a');
  expect(await platform.tryLock(relief.fd)).toBe(true);
  await reaches(pair, /^secondary: .* another program has locked/);
  expect((await pair.run('status', 'primary')).code).toBe(10);
  await relief.close();
  await reaches(pair, IN_SYNC);

  await rm(pair.lockFile);
  const lock = await open(pair.lockFile, 'a');
  expect(await platform.tryLock(lock.fd)).toBe(true);
  expect((await reaches(pair, /^primary: another program holds the lock/)).word).toBe('AT RISK');
  expect((await pair.run('status', 'primary')).code).toBe(0);
  await lock.close();
  await reaches(pair, IN_SYNC);
});
