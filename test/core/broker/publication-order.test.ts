import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inOrderOfPublication } from '../../../src/core/broker/retained/publication-order.ts';

type Placed = Readonly<{ opId: Readonly<{ seq: number; index: number }> }>;

const areInOrder = (messages: readonly Placed[]): boolean =>
  messages.every(({ opId }, at) => {
    const before = messages[at - 1]?.opId;
    return (
      before === undefined || before.seq < opId.seq || (before.seq === opId.seq && before.index < opId.index)
    );
  });

/** Returns this many messages, each with a different position, in a random order from `seed`. */
function shuffled(count: number, perEntry: number, gap: number, seed: number): Placed[] {
  const messages = Array.from({ length: count }, (_, n) => ({
    opId: { seq: 7 + Math.floor(n / perEntry) * gap, index: n % perEntry },
    key: Math.imul(n + seed, 0x9e3779b1) ^ seed,
  }));
  return messages.sort((a, b) => a.key - b.key);
}

/**
 * `count`: number of messages. `perEntry`: messages in an entry. `gap`: distance between two entries with
 * messages.
 */
const SPREADS: readonly (readonly [count: number, perEntry: number, gap: number])[] = [
  [9_999, 3, 1],
  [10_000, 1, 1],
  [12_345, 3, 70_000],
  [12_345, 1000, 50],
  [12_345, 100_000, 1],
  [12_345, 1, 2 ** 31],
  // Too far apart for one number to contain the entry and the position in it.
  [12_345, 1000, 2 ** 40],
];

test('few or many, near to each other or far apart, messages come in the order of their places, and all of them', async () => {
  const few = fc.tuple(fc.nat(50), fc.integer({ min: 1, max: 60 }), fc.constantFrom(1, 1000));
  await fc.assert(
    fc.property(fc.oneof(fc.constantFrom(...SPREADS), few), fc.integer(), ([count, perEntry, gap], seed) => {
      const messages = shuffled(count, perEntry, gap, seed);
      const sorted = inOrderOfPublication(messages);
      expect(areInOrder(sorted)).toBe(true);
      expect(new Set(sorted).size).toBe(count);
    }),
    { numRuns: 40, examples: SPREADS.map((spread) => [spread, 1]) },
  );
});
