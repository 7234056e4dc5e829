/** A damaged record does not stop a connected pair, and lets nobody claim. Source: PROTOCOL.md §2 Refill, Renew. */
import { expect, test } from 'vitest';
import { required, SERVERS, type ServerName } from '../../../src/base/index.ts';
import { contextOf, knownBlockOf } from '../../../src/core/pair/index.ts';
import { verdict } from '../../../src/core/verdict/index.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

const statusOf = (pair: TestPair, name: ServerName) => required(pair[name].server, name).pair.status();

/** Neither server has changed its state since `before`, the pair is protected, and the standby can take over. */
async function expectUndisturbed(pair: TestPair, before: readonly number[]): Promise<void> {
  await pair.run(10_000);
  expect(sinceOf(pair)).toEqual(before);
  expect(verdict(statusOf(pair, 'primary'), statusOf(pair, 'secondary')).word).toBe('protected');
  pair.primary.crash();
  await pair.waitForStates('-/STANDALONE');
}

/** Both servers have written a record, and the primary is active. */
async function usedPair(): Promise<TestPair> {
  const pair = await TestPair.startProtected();
  for (const states of ['PASSIVE/ACTIVE', 'ACTIVE/PASSIVE']) {
    pair.active?.pair.requestSwitchover('test');
    await pair.waitForStates(states);
    await pair.run(100);
  }
  return pair;
}

const sinceOf = (pair: TestPair): number[] => SERVERS.map((name) => statusOf(pair, name).since);

test('the active server writes the record again if both copies at the witness are damaged (N14)', async () => {
  const pair = await TestPair.startProtected({ lock: 'witness' });
  const before = sinceOf(pair);
  required(pair.witness, 'a witness').corrupt([1, 2]);
  await expectUndisturbed(pair, before);
  expect(pair.codes).toContain('primary: LS_PAIR_RECORD_REFILLED');
});

const BLOCKS = [['primary'], ['secondary'], SERVERS] as const;

test.each(BLOCKS.flatMap((names) => [false, true].map((isLockLost) => ({ names, isLockLost }))))(
  'the servers renew the blocks of $names; the lock is lost too: $isLockLost',
  async ({ names, isLockLost }) => {
    const pair = await usedPair();
    const before = sinceOf(pair);
    const record = pair.share.block('primary');
    for (const name of names) pair.share.corrupt(name, [1, 2]);
    if (isLockLost) pair.share.revoke('primary');
    await pair.run(5_000);
    expect(pair.share.block('primary')).toEqual(record);
    await expectUndisturbed(pair, before);
  },
);

test('a server that is alone renews its block when the other one returns', async () => {
  const pair = await usedPair();
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  for (const name of SERVERS) pair.share.corrupt(name, [1, 2]);
  pair.secondary.start();
  await pair.waitForStates('ACTIVE/PASSIVE');
});

test.each(SERVERS)(
  "nobody claims or shrinks if the %s's block is damaged when a server fails (R1)",
  async (damaged) => {
    for (const failed of SERVERS) {
      const pair = await usedPair();
      pair[failed].crash();
      pair.share.corrupt(damaged, [1, 2]);
      await pair.run(LONG_MS);
      pair[failed].start();
      await pair.run(LONG_MS);
      expect([pair.states, pair.share.block(damaged).kind]).toEqual(['WAITING/WAITING', 'damaged']);
    }
  },
);

test('a server that has attempted a write does not know its block (R2)', async () => {
  const pair = await usedPair();
  const context = contextOf(required(pair.primary.server, 'the primary').pair.snapshot);
  expect(knownBlockOf({ state: 'ACTIVE', context })?.content.record).toBe(context.confirmed);
  expect(knownBlockOf({ state: 'ACTIVE', context: { ...context, attempted: [{}] } })).toBeUndefined();
});
