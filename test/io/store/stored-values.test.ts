import { expect, test } from 'vitest';
import { decodeStored, storedKey, storedValue } from '../../../src/io/store/stored-key.ts';

test('the small values of a checkpoint share blocks of memory', () => {
  const pairs = Array.from({ length: 1_000 }, (_, n) => ({
    key: Buffer.alloc(n % 100 === 0 ? 1_025 : 12, n),
    value: Buffer.alloc(n % 90, n),
  }));
  const stored = pairs.map(({ key, value }) => ({
    key: storedKey(key),
    value: storedValue(key, value, storedKey(key)),
  }));
  expect(stored.map(decodeStored)).toEqual(pairs);
  expect(new Set(stored.map(({ value }) => value.buffer)).size).toBeLessThan(100);
});
