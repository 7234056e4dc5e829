/**
 * Bugs in checkpoints and in committed entries, on one server of a simulated pair and on both.
 * Source: PROTOCOL.md §2 Repair, Halt, Cut.
 */
import { describe, expect, test } from 'vitest';
import { SERVERS } from '../../../src/base/index.ts';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../support/memory/test-pair.ts';

/** Longer than the time between two checkpoints. */
const REST_MS = 4_000;

const verdictOf = ({ primary, secondary }: AmqpPair) =>
  pairVerdict({
    primary: primary.server?.pair.status() ?? null,
    secondary: secondary.server?.pair.status() ?? null,
  });

async function isProtectedAgain(pair: AmqpPair): Promise<void> {
  await pair.run(REST_MS);
  await pair.until(() => verdictOf(pair).word === 'PROTECTED', LONG_MS);
  await pair.run(REST_MS);
  expect(verdictOf(pair)).toMatchObject({ word: 'PROTECTED' });
  expect(pair.primary.server?.broker.digest()).toBe(pair.secondary.server?.broker.digest());
  expect(pair.ended).toEqual([]);
}

async function bodiesIn(pair: AmqpPair): Promise<string[]> {
  const client = await pair.connect();
  await client.consume('orders');
  await pair.run(REST_MS);
  return client.bodies.map(String);
}

function expectNoDiskIsBlamed(pair: AmqpPair): void {
  const texts = [
    ...pair.lines.filter(({ level }) => level !== 'debug'),
    { text: JSON.stringify(verdictOf(pair)) },
  ];
  expect(texts.filter(({ text }) => /disk|has not finished/.test(text))).toEqual([]);
}

describe('a bug in a checkpoint', () => {
  function failCheckpoint({ server }: AmqpPair['primary']): void {
    server.broker.changes = () => {
      delete server.broker.changes;
      throw new TypeError('planted');
    };
  }

  test.each(SERVERS)('of the %s leads to a copy, which is no repair of a disk', async (name) => {
    const pair = await AmqpPair.start();
    const store = pair.machines[name].disk.current;
    failCheckpoint(pair.machines[name]);
    await pair.fill('orders', 'a');
    await pair.until(() => pair.machines[name].disk.current !== store, LONG_MS);
    await isProtectedAgain(pair);
    expect(pair.codes).toContain(`${name}: LS_STORE_BUG`);
    expect(pair.machines[name].server.replication.replica.integrity.record.repairs).toEqual([]);
    expect(await bodiesIn(pair)).toEqual(['a']);
    expectNoDiskIsBlamed(pair);
  });

  test('of both servers leaves the pair in service, and a restart ends it', async () => {
    const pair = await AmqpPair.start();
    for (const name of SERVERS) failCheckpoint(pair.machines[name]);
    await pair.fill('orders', 'a');
    await pair.run(3 * REST_MS);
    await pair.fill('orders', 'b');
    expect(verdictOf(pair)).toMatchObject({
      word: 'AT RISK',
      why: expect.stringMatching(
        /release \S+ can't store the checkpoint at entry \d+, because of a bug \(planted\)/,
      ),
      todo: expect.stringContaining('Try another release'),
    });
    expectNoDiskIsBlamed(pair);
    for (const name of SERVERS) pair.machines[name].crash();
    for (const name of SERVERS) pair.machines[name].start();
    await isProtectedAgain(pair);
    expect(await bodiesIn(pair)).toEqual(['a', 'b']);
  });
});
