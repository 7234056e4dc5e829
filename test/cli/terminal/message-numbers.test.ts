/** The numbers of dead letters, as people type them. */
import { expect, test } from 'vitest';
import { collectMessageNumbers } from '../../../src/cli/terminal/message-numbers.ts';

test('numbers can be separate, in a list, or a range', () => {
  const typed = ['0', '7,9', '12-14', '20,', '30 31'];
  expect(typed.reduce<number[]>((before, one) => collectMessageNumbers(one, before), [])).toEqual([
    0, 7, 9, 12, 13, 14, 20, 30, 31,
  ]);
});

test.each(['', 'all', '1.5', '9-7', '1e3', '7-'])(
  '%j is refused, so that it never means all messages',
  (typed) => {
    expect(() => collectMessageNumbers(typed)).toThrow('for example 7 9 or 7-12');
  },
);

test('a huge range is refused at once', () => {
  expect(() => collectMessageNumbers('0-999999999999')).toThrow('at most 500');
});

test('2,003 is not taken for the messages 2 and 3', () => {
  expect(() => collectMessageNumbers('2,003')).toThrow('A comma separates');
});
