/** The verdict follows each condition within the stated time, and its advice works. Source: PROTOCOL.md §4. */
import { describe, expect, test } from 'vitest';
import { required, SERVERS, type ServerName } from '../../../src/base/index.ts';
import { SHARE_BLOCK_BYTES, verdictDelayMs } from '../../../src/core/pair/index.ts';
import { costOfStop, pairVerdict, verdict } from '../../../src/core/verdict/index.ts';
import type { Arbiter } from '../../../src/ports/index.ts';
import { defaultTiming, LOCK_KINDS } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { TestPair } from '../../support/memory/test-pair.ts';

const DELAY_MS = verdictDelayMs(defaultTiming);

const serverOf = (pair: TestPair, name: ServerName) => required(pair[name].server, name);
const statusOf = (pair: TestPair, name: ServerName) => serverOf(pair, name).pair.status();
const verdictOf = ({ primary, secondary }: TestPair) =>
  pairVerdict({
    primary: primary.server?.pair.status() ?? null,
    secondary: secondary.server?.pair.status() ?? null,
  });

/** Checks each server's own verdict, which `/health/protected` shows. */
async function expectSoon(pair: TestPair, word: 'protected' | 'atRisk'): Promise<void> {
  await pair.run(DELAY_MS);
  expect(SERVERS.map((name) => verdict(statusOf(pair, name), null).word)).toEqual([word, word]);
}

async function switchOver(pair: TestPair): Promise<void> {
  const next = pair.states.split('/').reverse().join('/');
  pair.active?.pair.requestSwitchover('test');
  await pair.waitForStates(next);
}

/** Returns a function that restores the blocks in place. */
function backUp({ share }: TestPair): (to: TestPair) => void {
  const copies = SERVERS.map(
    (name) => [name, Buffer.from(share.blocks[name]?.bytes ?? Buffer.alloc(SHARE_BLOCK_BYTES))] as const,
  );
  return (to) => copies.forEach(([name, bytes]) => Object.assign(to.share.blocks[name] ?? {}, { bytes }));
}

/** Makes the running servers leave their blocks as they are, as older releases do. */
function withoutRenewal({ share }: TestPair): void {
  for (const name of SERVERS) {
    const keeper = share.mount(name).keeper as unknown as Arbiter;
    const [read, lock] = [keeper.read.bind(keeper), keeper.lock.bind(keeper)];
    keeper.read = (follows) => read(follows);
    keeper.lock = (ms, relief) => lock(ms, relief);
  }
}

/** The simulated share treats a lease like the lock of another program. */
function lockByAnotherProgram({ share }: TestPair): void {
  share.kind = 'smb';
  share.lockFile.leases.add({ server: 'secondary' });
}

test('the stated time is 10 s by default', () => expect(DELAY_MS).toBe(10_000));

test('both servers find a restored record, and the advised switchover writes it again', async () => {
  const pair = await TestPair.startProtected();
  withoutRenewal(pair);
  const restore = backUp(pair);
  await switchOver(pair);
  restore(pair);
  await expectSoon(pair, 'atRisk');
  expect(verdictOf(pair).why).toMatch(/^both servers: the record on the share is older/);
  expect(verdictOf(pair).todo).toContain('run lockstep switchover');
  for (const name of SERVERS) expect(costOfStop(statusOf(pair, name), null)).toMatch(/^no server is active/);
  await switchOver(pair);
  await expectSoon(pair, 'protected');
  pair.primary.crash();
  await pair.waitForStates('-/STANDALONE');
});

test('a standby that a restored record keeps out is not waited for', async () => {
  const pair = await TestPair.startProtected();
  withoutRenewal(pair);
  const restore = backUp(pair);
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  restore(pair);
  pair.secondary.start();
  await pair.run(DELAY_MS);
  expect(verdictOf(pair).word).toBe('CATCHING UP');
  expect(verdictOf(pair).todo).toContain('delete the lock file');
  pair.share.wipe();
  await expectSoon(pair, 'protected');
});

test("both servers find a damaged block, and another pair's record", async () => {
  const pair = await TestPair.startProtected();
  withoutRenewal(pair);
  pair.share.corrupt('primary', [1, 2]);
  await expectSoon(pair, 'atRisk');
  expect(verdictOf(pair).why).toBe('both servers: a block on the share is damaged');
  backUp(await TestPair.startProtected({ seed: 2 }))(pair);
  await pair.run(DELAY_MS);
  expect(verdictOf(pair)).toMatchObject({
    word: 'AT RISK',
    why: 'both servers: the lock file belongs to another pair',
  });
  pair.primary.crash();
  await pair.run(DELAY_MS);
  expect(verdictOf(pair).todo).toContain('its own lock.file');
  expect(verdictOf(pair).todo).not.toContain('force-active');
});

test("an active server that can't get its lock back is at risk", async () => {
  const pair = await TestPair.startProtected();
  pair.share.revoke('primary');
  lockByAnotherProgram(pair);
  await expectSoon(pair, 'atRisk');
  expect(costOfStop(statusOf(pair, 'secondary'), null)).toContain('another program holds the lock');
  pair.share.lockFile.leases.clear();
  await expectSoon(pair, 'protected');
});

test('servers that wait for the lock of another program say so', async () => {
  const pair = await TestPair.startProtected();
  for (const name of SERVERS) pair[name].crash();
  lockByAnotherProgram(pair);
  for (const name of SERVERS) pair[name].start();
  await pair.run(DELAY_MS);
  expect(verdictOf(pair).why).toMatch(/^primary: another program .* secondary: another program /);
  expect(verdictOf(pair).todo).toMatch(/^Find the program/);
  pair.share.lockFile.leases.clear();
  await expectSoon(pair, 'protected');
});

test.each(SERVERS)('a share that is too slow for a write of the %s is a risk', async (name) => {
  const pair = await TestPair.startProtected();
  pair.share.slow(name, 400 / pair.share.settings.latencyMs);
  await expectSoon(pair, 'atRisk');
  expect(verdictOf(pair).why).toContain(`${name}: the share responds too slowly`);
  pair.share.slow(name, 1);
  await expectSoon(pair, 'protected');
});

test('both servers know that acknowledgements have stalled', async () => {
  const pair = await TestPair.startProtected({
    timing: { ...defaultTiming, ackTimeout: 20_000, diskTimeout: 20_000 },
  });
  const client = await pair.client().connect();
  pair.secondary.disk.holdSyncs();
  client.publish('waits');
  await expectSoon(pair, 'atRisk');
  expect(verdictOf(pair).why).toMatch(/no message has been acknowledged .* waiting for the standby/);
  pair.secondary.releaseSyncs();
  await expectSoon(pair, 'protected');
});

test('a check that hangs has failed, and delays no other', async () => {
  const pair = await TestPair.startProtected();
  await expectSoon(pair, 'protected');
  serverOf(pair, 'secondary').connections.checkPorts = () => new Promise(() => undefined);
  await expectSoon(pair, 'atRisk');
  pair.secondary.gateway.isSilent = true;
  await pair.run(DELAY_MS);
  expect(statusOf(pair, 'primary').peerLacks?.map(({ need }) => need)).toEqual(['gateway', 'ports']);
});

describe.each(LOCK_KINDS)('with a %s', (lock) => {
  test.each(SERVERS.flatMap((silent) => SERVERS.map((stopped) => [silent, stopped] as const)))(
    'the %s has no gateway: the cost of stopping the %s is what then happens',
    async (silent, stopped) => {
      const pair = await TestPair.startProtected({ lock });
      pair[silent].gateway.isSilent = true;
      await expectSoon(pair, 'atRisk');
      const cost = costOfStop(statusOf(pair, stopped), null);
      pair[stopped].stop('test');
      await pair.run(DELAY_MS);
      expect([cost === null, pair.states.includes('STANDALONE')]).toEqual([
        silent === stopped,
        silent === stopped,
      ]);
    },
  );

  test("new servers with another pair's record are neither told to start nor to force", async () => {
    const pair = await TestPair.startProtected({ lock });
    for (const name of SERVERS) pair[name].crash();
    for (const name of SERVERS) {
      pair[name].wipe();
      pair[name].start();
      await pair.run(DELAY_MS);
      expect(JSON.stringify(verdictOf(pair))).toContain('belongs to another pair');
      expect(verdictOf(pair).todo).not.toContain('force-active');
    }
    expect(verdictOf(pair).todo).not.toMatch(/start/i);
  });

  test('a running server that is cut off is not to be started', async () => {
    const pair = await TestPair.startProtected({ lock });
    pair.network.cut();
    await pair.waitForStates('STANDALONE/WAITING');
    pair.lockBackend.hang(['primary']);
    await pair.run(DELAY_MS);
    expect(verdictOf(pair).todo).toContain('Both servers are running');
    expect(verdictOf(pair).todo).not.toMatch(/Start the (primary|secondary)|force-active/);
  });

  test('switchovers, restarts and failovers raise no false alarm', async () => {
    const unmet = new Set<string>();
    const ignore = (): void => undefined;
    const pair = await TestPair.startProtected({
      lock,
      events: {
        onTransition: (server) => server.pair.health.lacks.forEach(({ why }) => unmet.add(why)),
        onLog: ignore,
        onCommit: ignore,
        onExit: ignore,
      },
    });
    const { secondary } = pair;
    for (const end of [
      () => secondary.stop('test'),
      () => secondary.crash(),
      () => secondary.powerLoss(90_000),
    ]) {
      await switchOver(pair);
      await pair.run(1_300);
      end();
      await pair.waitForStates('STANDALONE/-');
      await pair.run(700);
      secondary.start();
      await expectSoon(pair, 'protected');
    }
    expect([...unmet]).toEqual([]);
  });
});

test.each([0, 700, 1_400])(
  'a slow share is also found in time with shorter timeouts, from %i ms on',
  async (startMs) => {
    const timing = { ...defaultTiming, keeperTimeout: 1_000, pingInterval: 250 };
    const pair = await TestPair.startProtected({ timing });
    await pair.run(startMs);
    pair.share.slow('primary', 980 / pair.share.settings.latencyMs);
    await pair.run(verdictDelayMs(timing));
    expect(verdict(statusOf(pair, 'secondary'), null).word).toBe('atRisk');
  },
);
