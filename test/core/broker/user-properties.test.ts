/** User properties that the server adds to a message. */
import { expect, test } from 'vitest';
import { NO_PROPERTIES, userProperty, withUserProperties } from '../../../src/core/broker/index.ts';

test('values are added, replaced and removed, and other properties stay', () => {
  const format = Buffer.from([0x01, 0x01]);
  const first = withUserProperties(format, { a: '1', größe: 'Ü€😀', b: '', c: 'x'.repeat(100) });
  const second = withUserProperties(first, { a: '2', c: undefined });
  expect(Buffer.from(second.subarray(0, 2))).toEqual(format);
  expect(second).toEqual(withUserProperties(format, { größe: 'Ü€😀', b: '', a: '2' }));
  expect(['größe', 'b', 'a', 'c'].map((name) => userProperty(second, name))).toEqual(['Ü€😀', '', '2', null]);
});

test('a value that is too long is cut between two characters', () => {
  const properties = withUserProperties(NO_PROPERTIES, { why: 'ü'.repeat(65_535), next: 'x' });
  expect(['why', 'next'].map((name) => userProperty(properties, name))).toEqual(['ü'.repeat(32_767), 'x']);
});
