/**
 * The machine of the active server dies, and its lock stays taken. Here its server and keeper are frozen
 * together, which looks the same from outside. Source: PROTOCOL.md §2 Relief.
 *
 * @module-tag slow
 */
import { expect, onTestFinished, test } from 'vitest';
import { required } from '../../src/base/index.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { FIRST, releasedProgram, RELEASES } from '../support/processes/releases.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';

type Death = Readonly<{ pair: PairUnderTest; traffic: Traffic; freeLock: () => void }>;

/** `main`: the program of the primary, which is the server that dies; null for this checkout. */
async function primaryDies(main: string | null): Promise<Death> {
  const pair = await freshPair();
  pair.serverSettings.secondary.push('log.level=debug');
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

for (const [release, commit] of RELEASES.slice(1))
  test(
    `the standby takes over from a dead machine with release ${release} under its relief file`,
    { tags: ['long'] },
    async ({ skip }) => relieves((await releasedProgram(commit)) ?? skip()),
  );

test(
  'the standby waits for the lock of a dead machine with release 0.1.0',
  { tags: ['long'] },
  async ({ skip }) => {
    const first = (await releasedProgram(FIRST)) ?? skip();
    const { pair, traffic, freeLock } = await primaryDies(first);
    await pair.server('secondary').line(/Primary Server is DEAD/);
    // Rule Relief would allow the second attempt.
    const refusals = (): number =>
      pair.server('secondary').lines.filter((line) => /lockRefused/.test(line)).length;
    await pair.until('three attempts', async () => (refusals() >= 3 ? true : null));
    expect(await pair.until('a state', () => pair.state('secondary'))).toBe('PASSIVE');
    freeLock();
    await pair.waitForState('secondary', 'STANDALONE');
    await traffic.waitForAcks();
    await traffic.expectNothingLost();
  },
);
