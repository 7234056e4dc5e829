/**
 * The long form of a case in test/system/witness.test.ts.
 *
 * @module-tag long
 */
import { test } from 'vitest';
import { Witnessed } from '../system/witnessed.ts';

test('a pair goes on for ten minutes without its witness, and can take over again when it is back', async () => {
  // A busy machine must not make a server count as dead, because without the witness that stops the pair.
  const site = await Witnessed.start(20, ['timing.peerTimeout=10000', 'timing.ackTimeout=15000']);
  await site.goesWithoutWitness(600_000);
  await site.failsOver();
  await site.judged();
});
