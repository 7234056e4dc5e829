/**
 * Disks that pause or crawl. Source: PROTOCOL.md §2 Stall, Crawl; REASONS.md P6.
 *
 * @module-tag slow
 */
import { describe, expect, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../../src/base/index.ts';
import { verdictDelayMs } from '../../../src/core/pair/index.ts';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { defaultTiming as timing } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';
import { SteadyTraffic } from '../steady-traffic.ts';

const verdictOf = ({ primary, secondary }: TestPair) =>
  pairVerdict({
    primary: primary.server?.pair.status() ?? null,
    secondary: secondary.server?.pair.status() ?? null,
  });
const becomesProtected = (pair: TestPair, ms: number) =>
  pair.until(() => pair.active !== null && verdictOf(pair).word === 'PROTECTED', ms);
const namedIn = (pair: TestPair) => {
  const reading = pair.lockBackend.reading();
  return reading.kind === 'record' ? Object.keys(reading.record.inSync).sort() : [];
};
const changes = (pair: TestPair) => pair.lines.filter(({ text }) => text.includes('switched to')).length;

describe('a disk that pauses (Stall)', () => {
  const paused: (readonly ServerName[])[] = [['primary'], ['secondary'], SERVERS];
  test.each(paused.flatMap((servers) => [7_000, 15_000, 120_000].map((ms) => [servers, ms] as const)))(
    'of %j for %i ms: the pair is protected again within 10 s, with the same processes',
    async (servers, ms) => {
      const pair = await TestPair.startProtected({ leavesSlowDisk: true });
      const traffic = await SteadyTraffic.start(pair, 500);
      for (const server of servers) pair.machines[server].disk.holdSyncs();
      await pair.run(ms);
      expect(verdictOf(pair).word).not.toBe('PROTECTED');
      if (servers.length === 2) expect(namedIn(pair)).toEqual(SERVERS);
      for (const server of servers) pair.machines[server].releaseSyncs();
      expect(await becomesProtected(pair, 10_000)).toBe(true);
      expect(pair.ended).toEqual([]);
      await traffic.expectNothingLost();
    },
  );

  test('the standby takes over right after diskTimeout, without waiting for the stalled server', async () => {
    const pair = await TestPair.startProtected();
    const client = await pair.client().connect();
    pair.primary.disk.holdSyncs();
    client.publish('held');
    const serves = () => pair.secondary.server?.pair.takesClients === true;
    expect(await pair.until(serves, timing.diskTimeout + 500)).toBe(true);
    expect(pair.codes).toContain('primary: LS_PAIR_DISK_STALLED');
    expect(verdictOf(pair).why).toContain('primary: the disk of its store is not responding');
  });

  test('P6: a standby that is frozen by the same pause stays in the record, and takes over alone', async () => {
    const pair = await TestPair.startProtected();
    const traffic = await SteadyTraffic.start(pair, 100);
    pair.primary.disk.holdSyncs();
    pair.secondary.freeze('process');
    await pair.run(30_000);
    expect(namedIn(pair)).toEqual(SERVERS);
    pair.secondary.thaw();
    expect(await pair.until(() => pair.secondary.port.isOpen, LONG_MS)).toBe(true);
    // They connect only if the primary reads the share before the claim, because it can't save a newer record.
    expect(pair.states).toMatch(/^WAITING\/(STANDALONE|ACTIVE_SYNC)$/);
    expect(namedIn(pair)).toEqual(['secondary']);
    expect(verdictOf(pair).todo).toContain('Check that disk');
    await traffic.expectNothingLost();
  });

  test('a server that is alone serves again', async () => {
    const pair = await TestPair.startProtected();
    pair.secondary.crash();
    await pair.waitForStates('STANDALONE/-');
    pair.primary.disk.holdSyncs();
    await pair.run(LONG_MS);
    expect(verdictOf(pair)).toMatchObject({ word: 'DOWN', todo: expect.stringContaining('Check that disk') });
    pair.primary.releaseSyncs();
    await pair.waitForStates('STANDALONE/-', 10_000);
  });

  test.each(['saving', 'opening'])(
    'a claim that stalls while %s leaves the lock to the peer',
    async (step) => {
      const pair = await TestPair.startProtected();
      pair.primary.server?.pair.requestSwitchover('test');
      await pair.until(() => pair.secondary.server?.pair.step === `PASSIVE.${step}`, LONG_MS);
      pair.secondary.disk.holdSyncs();
      await pair.waitForStates('ACTIVE_SYNC/WAITING');
      pair.secondary.releaseSyncs();
      expect(await becomesProtected(pair, 10_000)).toBe(true);
    },
  );

  test('a late write that returns an error ends the server', async () => {
    const pair = await TestPair.startProtected();
    await SteadyTraffic.start(pair, 100);
    pair.primary.disk.holdSyncs();
    await pair.waitForStates('WAITING/ACTIVE_SYNC');
    pair.primary.disk.failNextSync();
    pair.primary.releaseSyncs();
    await pair.waitForStates('-/STANDALONE');
    expect(pair.primary.exitCode).toBe(7);
  });

  test.each(SERVERS)('of the %s ends PROTECTED without any traffic', async (server) => {
    const pair = await TestPair.startProtected();
    await pair.run(LONG_MS);
    pair.machines[server].disk.holdSyncs();
    await pair.run(verdictDelayMs(timing) - 1_000);
    expect(verdictOf(pair)).toMatchObject({
      word: 'AT RISK',
      why: `${server}: the disk of its store is not responding`,
    });
  });
});

describe('a disk that crawls (Crawl)', () => {
  /** An append is two operations. */
  async function crawling(servers: readonly ServerName[], leavesSlowDisk: boolean, appendMs = 600) {
    const pair = await TestPair.startProtected({ leavesSlowDisk });
    const traffic = await SteadyTraffic.start(pair, 500);
    const before = changes(pair);
    for (const { disk } of servers.map((name) => pair.machines[name]))
      disk.slow(appendMs / 2 / disk.deps.latencyMs);
    await pair.run(30_000);
    return { pair, traffic, before };
  }

  test.each(SERVERS)('on the %s is named, and by default nothing else changes', async (server) => {
    const { pair, before } = await crawling([server], false);
    expect(verdictOf(pair)).toMatchObject({
      word: 'AT RISK',
      why: expect.stringMatching(`^${server}: the disk of its store is slow`),
    });
    expect(changes(pair)).toBe(before);
  });

  test.each([
    ['primary', 600, 'PASSIVE_SYNC/ACTIVE_SYNC', 'PASSIVE/ACTIVE'],
    ['primary', 4_000, 'PASSIVE_SYNC/ACTIVE_SYNC', 'PASSIVE/ACTIVE'],
    ['secondary', 600, 'ACTIVE_SYNC/PASSIVE_SYNC', 'ACTIVE/PASSIVE'],
  ] as const)('on the %s (%i ms) is left out until it has recovered', async (server, ms, during, after) => {
    const { pair, traffic } = await crawling([server], true, ms);
    await pair.waitForStates(during, 10_000);
    const before = changes(pair);
    await pair.run(400_000);
    expect(namedIn(pair)).toEqual([otherServer(server)]);
    await traffic.waitForAcks();
    expect(verdictOf(pair).why).toContain(`${server}: the disk of its store is slow`);
    expect(changes(pair)).toBe(before);
    pair.machines[server].disk.slow(1);
    await pair.waitForStates(after, 45_000);
    await traffic.expectNothingLost();
  });

  test('on both servers changes nothing', async () => {
    const { pair, before } = await crawling(SERVERS, true);
    await pair.run(LONG_MS);
    expect(verdictOf(pair).word).toBe('PROTECTED');
    expect(changes(pair)).toBe(before);
  });

  test('changes nothing while no client waits for it', async () => {
    const pair = await TestPair.startProtected({ leavesSlowDisk: true });
    await pair.run(LONG_MS);
    pair.primary.disk.slow(500);
    await pair.run(LONG_MS);
    expect([pair.states, verdictOf(pair).word]).toEqual(['ACTIVE/PASSIVE', 'PROTECTED']);
  });

  test('is taken back if clients could otherwise reach no server', async () => {
    const { pair } = await crawling(['secondary'], true);
    pair.primary.port.unplug();
    await pair.waitForStates('PASSIVE/ACTIVE');
  });
});
