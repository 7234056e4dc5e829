/**
 * The long form of a case in test/system/witness.test.ts.
 *
 * @module-tag long
 */
import { test } from 'vitest';
import { WitnessedPair } from '../support/processes/witnessed-pair.ts';

test('a pair goes on for ten minutes without its witness, and can take over again when it is back', async () => {
  // A busy machine must not make a server count as dead, because without the witness that stops the pair.
  const site = await WitnessedPair.start(20, ['timing.peerTimeout=10000', 'timing.ackTimeout=15000']);
  await site.runWithoutWitness(600_000);
  await site.failOver();
  await site.expectNothingLost();
});
