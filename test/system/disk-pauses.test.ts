/** Real disks pause under traffic, with the default timeouts. Source: PROTOCOL.md §2 Stall. */
import { spawn } from 'node:child_process';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { pairVerdict } from '../../src/core/verdict/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { ownMachine } from '../support/machines/own-machine.ts';
import { shippedTimeouts, type PairUnderTest } from '../support/processes/pair.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';
import { witnessSettings, WitnessUnderTest } from '../support/processes/witness-process.ts';

const PAUSED = {
  active: ['active'],
  standby: ['passive'],
  both: ['active', 'passive'],
  all: ['active', 'passive', 'third'],
} as const;
const SERVES_WITHIN_MS = 10_000;

const verdictOf = async (pair: PairUnderTest) =>
  pairVerdict({ primary: await pair.status('primary'), secondary: await pair.status('secondary') });

async function goThrough(
  lock: 'share' | 'witness',
  seconds: number,
  cases: readonly (keyof typeof PAUSED)[],
): Promise<void> {
  const port = await freePorts(1);
  const pair = await freshPair([
    ...shippedTimeouts('default'),
    'store.whenSlow=leave',
    ...(lock === 'witness' ? witnessSettings(port) : []),
  ]);
  const { disk, inside, sh } = await ownMachine(pair);
  const third = dirname(pair.lockFile);
  const disks = {
    primary: await disk(dirname(pair.storePath('primary'))),
    secondary: await disk(dirname(pair.storePath('secondary'))),
    third: await disk(third),
  };
  if (lock === 'witness') {
    const witness = new WitnessUnderTest(pair, port);
    await witness.createDirectory();
    await sh(`cp -a ${witness.directory}/. ${third}; mount --bind ${third} ${witness.directory}`);
    const env = { ...process.env, XDG_STATE_HOME: pair.home };
    const child = spawn('env', [...inside, ...witness.command], { env, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
  }
  await pair.startBoth();
  const traffic = await Traffic.start(pair, 20);
  for (const name of cases) {
    const roles = { ...(await pair.waitUntilProtected()), third: 'third' } as const;
    const paused = PAUSED[name].map((role) => disks[roles[role]]);
    await Promise.all(paused.map((pause) => pause(true)));
    // The length of the pause is what this test varies.
    await sleep(seconds * 1_000);
    if (seconds > 10) expect((await verdictOf(pair)).word, name).not.toBe('PROTECTED');
    await Promise.all(paused.map((pause) => pause(false)));
    const { acked } = traffic;
    await pair.until(
      `service after the pause of ${name}`,
      async () => traffic.acked > acked + 20 || null,
      SERVES_WITHIN_MS,
    );
    await expect.poll(async () => (await verdictOf(pair)).word).toBe('PROTECTED');
  }
  await traffic.expectNothingLost();
  expect(SERVERS.map((name) => pair.server(name).process.exitCode)).toEqual([null, null]);
}

for (const seconds of [5, 15, 120]) {
  test(`either disk, both, and all three pause for ${seconds} s`, { tags: ['long'] }, () =>
    goThrough('share', seconds, ['active', 'standby', 'both', 'all']),
  );
  test(`both disks and the witness's pause for ${seconds} s`, { tags: ['long'] }, () =>
    goThrough('witness', seconds, ['all']),
  );
}
