/**
 * The machine of the active server dies, and its lock stays taken. Here its server and keeper are frozen
 * together, which looks the same from outside. Source: PROTOCOL.md §2 Relief.
 *
 * @module-tag slow
 */
import { expect, onTestFinished, test } from 'vitest';
import { required } from '../../src/base/index.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';

type Death = Readonly<{ pair: PairUnderTest; traffic: Traffic; freeLock: () => void }>;

/** `main`: the program of the primary, which is the server that dies; null for this checkout. */
async function primaryDies(main: string | null): Promise<Death> {
  const pair = await freshPair();
  if (main !== null) pair.hosts.primary = { ...pair.hosts.primary, main };
  const { active } = await pair.startBoth();
  if (active !== 'primary') await pair.run('switchover', active);
  await pair.waitForState('primary', 'ACTIVE');
  await pair.waitForState('secondary', 'PASSIVE');
  const traffic = await Traffic.start(pair, 200);
  const server = pair.server('primary');
  const keeper = required(await server.keeperPid(), 'a keeper');
  for (const pid of [keeper, server.pid]) process.kill(pid, 'SIGSTOP');
  let isFree = false;
  const freeLock = (): void => {
    if (isFree) return;
    isFree = true;
    for (const pid of [keeper, server.pid]) process.kill(pid, 'SIGKILL');
  };
  onTestFinished(freeLock);
  return { pair, traffic, freeLock };
}

async function relieves(main: string | null): Promise<void> {
  const { pair, traffic, freeLock } = await primaryDies(main);
  const secondary = pair.server('secondary');
  await pair.waitForState('secondary', 'STANDALONE');
  const lock = async () => (await pair.until('a status', () => pair.status('secondary'))).lock;
  expect((await lock()).reliefFile).toMatch(/lock\.lck\.after-\d+$/);
  await secondary.line(/Successfully acquired lock on: .*lock\.lck\.after-/);
  expect((await pair.run('status', 'secondary')).output).toContain('held (relief file)');

  const from = secondary.lines.length;
  freeLock();
  await secondary.line(/Successfully acquired lock on: .*lock\.lck$/, from);
  expect(await lock()).toMatchObject({ isHeld: true, reliefFile: null });
  expect(secondary.states(from)).toEqual([]);
  await pair.server('primary').ended;
  pair.start('primary');
  await pair.waitUntilProtected();
  await traffic.waitForAcks();
  await traffic.expectNothingLost();
}

test('the standby takes over from a dead machine with this release under its relief file', () =>
  relieves(null));

test(
  'the standby takes over from a dead machine with the last release under its relief file',
  { tags: ['long'] },
  async ({ skip }) => relieves((await releasedProgram(LAST_RELEASE)) ?? skip()),
);
