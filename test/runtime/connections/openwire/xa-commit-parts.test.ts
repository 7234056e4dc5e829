/**
 * The commit of an XA branch in several entries. A simulated server puts one copy into each. Source: docs/clients/xa.md.
 *
 * @module-tag slow
 */
import { expect, test, vi } from 'vitest';
import { CURRENT_RELEASE, PREVIOUS_RELEASE } from '../../../../src/verify/simulator/pair/sim-release.ts';
import { XaClient, xidOf } from '../../../support/clients/xa-client.ts';
import { AmqpPair, type AmqpPairOptions } from '../../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../../support/memory/test-pair.ts';

const X = xidOf('x');
const HEURCOM = 7;
const TEXTS = Array.from({ length: 40 }, (_, n) => `${n}`);

async function prepared(options: AmqpPairOptions = {}) {
  const pair = await AmqpPair.start(options);
  await pair.fill('orders', 'order');
  const client = await XaClient.simulated(pair);
  const receives = [...(await client.consume('orders', 1))];
  await client.prepare(X, { receives, sends: TEXTS.map((text) => ['replies', text]) });
  const stage = () => pair.server.broker.branches.get(X)?.stage;
  const decide = (decision: 'commit' | 'rollback', done: (isFirst: boolean) => void = () => undefined) =>
    pair.server.amqp.xa.resolve(pair.server.broker.branches.get(X), decision, null, done);
  const begun = async () => expect(await pair.until(() => stage() === 'committing', LONG_MS)).toBe(true);
  const replies = () =>
    Array.from(pair.server.broker.queues.get('replies').queue.since(0), ({ message }) => message);
  const expectWhole = async (entries: number) => {
    const reader = await XaClient.simulated(pair);
    expect([pair.lengthOf('orders'), new Set(replies().map(({ opId }) => opId.seq)).size]).toEqual([
      0,
      entries,
    ]);
    await reader.consume('replies', TEXTS.length);
    expect(reader.texts.map((text) => text.replace('*', ''))).toEqual(TEXTS);
  };
  return { pair, client, stage, decide, begun, expectWhole };
}

test('the manager gets its answer after the last part, and both servers have the same state', async () => {
  const { pair, client, stage, expectWhole } = await prepared();
  expect([await client.ask(X, 'commitPrepared'), stage()]).toEqual(['ok', 'completed']);
  await expectWhole(TEXTS.length);
  await pair.run(2_000);
  expect(pair.secondary.server.broker.digest()).toBe(pair.primary.server.broker.digest());
});

test.each([
  ['rollback', HEURCOM],
  ['commitPrepared', 'ok'],
] as const)("a manager's %s waits for the commit that an operator has begun", async (step, answer) => {
  const { client, decide, begun, expectWhole } = await prepared();
  const [first, second] = [vi.fn(), vi.fn()];
  decide('commit', first);
  decide('rollback', second);
  await begun();
  expect([await client.ask(X, step), first.mock.calls, second.mock.calls]).toEqual([
    answer,
    [[true]],
    [[false]],
  ]);
  await expectWhole(TEXTS.length);
});

test.each(['crash', 'switchover'] as const)(
  'after a %s, the other server completes the commit',
  async (fault) => {
    const { pair, client, stage, decide, begun, expectWhole } = await prepared();
    decide('commit');
    await begun();
    const from = pair.server;
    await pair.takeOver(fault);
    expect([from.broker.branches.get(X).stage, stage()]).toEqual(['committing', 'committing']);
    await pair.until(() => stage() !== 'committing', LONG_MS);
    expect(stage()).toBe('heuristic');
    await expectWhole(TEXTS.length);
    await client.failOver(pair);
    expect([await client.recover(), await client.ask(X, 'commitPrepared')]).toEqual([[X], 'ok']);
  },
);

test('a drain does not wait for the commit, which continues if no switchover follows', async () => {
  const { pair, stage, decide, begun, expectWhole } = await prepared();
  const [done, drained] = [vi.fn(), vi.fn()];
  decide('commit', done);
  await begun();
  void pair.server.connections.drain().then(drained);
  await pair.until(() => drained.mock.calls.length > 0, LONG_MS);
  expect(stage()).toBe('committing');
  pair.server.connections.undrain();
  await pair.until(() => done.mock.calls.length > 0, LONG_MS);
  await expectWhole(TEXTS.length);
});

test('a pair that is upgrading commits in one entry', async () => {
  const { client, expectWhole } = await prepared({
    releases: { primary: CURRENT_RELEASE, secondary: PREVIOUS_RELEASE },
  });
  expect(await client.ask(X, 'commitPrepared')).toBe('ok');
  await expectWhole(1);
});
