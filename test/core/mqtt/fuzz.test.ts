/** @module-tag slow */
import { expect, test } from 'vitest';
import { fuzz } from './fuzz.ts';

test('spoilt packets: only packets and violations come out, the same however they are cut, and nothing beyond them is looked at or kept', async () => {
  const seed = Math.floor(Math.random() * 2 ** 32);
  const { findings, accepted, violations } = await fuzz(seed, 5000);
  const repeat = `npm run fuzz -- --packets 5000 --seed ${seed}`;
  console.log(`${accepted} of 5000 were accepted, ${violations.size} kinds of violations; again: ${repeat}`);
  expect(findings, repeat).toEqual([]);
  // Otherwise the mutations would be useless, because all packets are refused or all are accepted.
  expect(accepted).toBeGreaterThan(250);
  expect(violations.size).toBeGreaterThan(40);
});
