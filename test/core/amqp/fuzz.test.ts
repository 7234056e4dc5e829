/** @module-tag slow */
import { expect, test } from 'vitest';
import { fuzzAmqp } from './fuzz.ts';

test('corrupt values and random conversations cause only violations, and every link and message is accounted for', async () => {
  const seed = Math.floor(Math.random() * 2 ** 31);
  const { findings, accepted, messages, violations } = await fuzzAmqp(seed, 200);
  expect(findings, `npm run fuzz:amqp -- --rounds 200 --seed ${seed}`).toEqual([]);
  // Otherwise the input would be useless, because it is always refused or always accepted.
  expect(accepted).toBeGreaterThan(20);
  expect(messages).toBeGreaterThan(800);
  expect(violations.size).toBeGreaterThan(15);
});
