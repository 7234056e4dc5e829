/** Starting afresh. Source: PROTOCOL.md §2 Clear. */
import { describe, expect, test } from 'vitest';
import { pairId } from '../../../src/core/pair/index.ts';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { LOCK_KINDS } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

const todoOf = ({ primary, secondary }: TestPair): string =>
  pairVerdict({
    primary: primary.server?.pair.status() ?? null,
    secondary: secondary.server?.pair.status() ?? null,
  }).todo;
const idOf = (pair: TestPair) => pair.active?.replication.replica.view().pairId;

describe.each(LOCK_KINDS)('with a %s', (lock) => {
  /** Both have crashed in a later epoch, with a mark, and the primary was cleared. */
  async function used() {
    const pair = await TestPair.startProtected({ lock });
    pair.active?.pair.requestSwitchover('test');
    await pair.waitForStates('PASSIVE/ACTIVE');
    await pair.run(2_000);
    const old = idOf(pair);
    const both = [pair.primary, pair.secondary];
    for (const machine of both) machine.crash();
    pair.primary.disk.clear();
    return { pair, old, start: () => both.forEach((machine) => machine.start()) };
  }

  test('two cleared servers found a new pair once they are connected, and it survives a failover', async () => {
    const { pair, old } = await used();
    pair.secondary.disk.clear();
    pair.primary.start({ newPair: true });
    await pair.run(20_000);
    expect([pair.states, todoOf(pair)]).toEqual(['WAITING/-', expect.stringMatching(/^Start the secondary/)]);
    pair.secondary.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    expect(idOf(pair)).not.toBe(old);
    pair.primary.powerLoss(LONG_MS);
    await pair.waitForStates('-/STANDALONE', 10_000);
  });

  test("a founder that fails before its first entry is not held back by the old pair's mark", async () => {
    const { pair, start } = await used();
    pair.secondary.disk.clear();
    start();
    expect(await pair.until(() => pair.primary.server?.pair.step === 'WAITING.saving', LONG_MS)).toBe(true);
    pair.primary.crash();
    start();
    await pair.waitForStates('ACTIVE/PASSIVE');
  });

  test('one cleared server copies from the other, which ends the clear', async () => {
    const { pair, old, start } = await used();
    start();
    await pair.waitForStates('PASSIVE/ACTIVE');
    for (const machine of [pair.primary, pair.secondary]) machine.crash();
    pair.secondary.disk.clear();
    start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    expect(idOf(pair)).toBe(old);
  });

  test.each([
    ['has vanished', undefined],
    ['was cleared of another pair', pairId('another')],
  ])('the pair waits if the other store %s', async (_, clearedOf) => {
    const { pair, start } = await used();
    pair.secondary.wipe();
    pair.secondary.disk.clearedOf = clearedOf;
    start();
    await pair.run(20_000);
    expect([pair.states, todoOf(pair)]).toEqual([
      'WAITING/WAITING',
      expect.stringContaining('lockstep clear'),
    ]);
  });
});
