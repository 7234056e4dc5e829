/** Text in all the forms that people type and programs save. Source: Unicode 15, YAML 1.2.2 §5.2. */
import { expect, test } from 'vitest';
import {
  parseQuantity,
  decodeText,
  SIZE_UNITS,
  TIME_UNITS,
  typedTextIssue,
  parseYesNo,
} from '../../src/base/index.ts';

test.each([
  ['Werk Süd, Jörg & Søn', null],
  ['مى\u200cخواهم 👩\u200d🔧', null],
  ['geheim\u200b', 'found a zero-width space (U+200B): remove it'],
  ['ge\u200dheim', 'found an invisible character (U+200D): remove it'],
  ['a\u00a0b', 'found a no-break space (U+00A0): remove it'],
  ['a\u202eb', 'found an invisible character (U+202E): remove it'],
  ['Mu\u0308ller', 'found ü made of U+0075 and U+0308, which only looks like ü: type ü again'],
  ['\u212bngström', 'found Å made of U+212B, which only looks like Å: type Å again'],
  ['„geheim“', 'found the typographic quote „ around it: remove it'],
  ['it’s', null],
  ['"straight"', null],
])('%j: %s', (text, fault) => {
  expect(typedTextIssue(text)).toBe(fault);
});

test.each([
  [Buffer.from('a\u200b M\xfcller', 'latin1'), 'bytes that are not UTF-8'],
  [Buffer.from([0xff, 0xfe, 0x61]), 'bytes that are not UTF-8'],
  [Buffer.from('ab', 'utf16le'), 'a null character, as in UTF-16 without a byte-order mark'],
])('%o is refused for %s', (bytes, name) => {
  expect(typedTextIssue(decodeText(bytes))).toBe(`found ${name}: save it as UTF-8`);
});

test('an empty file, one letter and a mark alone are texts', () => {
  expect([Buffer.alloc(0), Buffer.from('ü'), Buffer.from('\ufeff')].map(decodeText)).toEqual(['', 'ü', '']);
});

test('an amount may mean two numbers, one or none', () => {
  expect(parseQuantity('1.500 GB', SIZE_UNITS, 1)).toEqual([1_500_000_000, 1_500_000_000_000]);
  expect(parseQuantity('1,1 MB', SIZE_UNITS, 1)).toEqual([1_100_000]);
  expect(parseQuantity('12 345 678', {}, 1)).toEqual([12_345_678]);
  expect(parseQuantity('90', TIME_UNITS, 1000)).toEqual([90_000]);
  expect(
    ['5 parsecs', '1.2.3', '12,34,56', '-5', '', 'constructor'].flatMap((text) =>
      parseQuantity(text, TIME_UNITS, 1),
    ),
  ).toEqual([]);
});

test('yes and no have a few forms each, and nothing else is either', () => {
  expect(['yes', 'Y', 'TRUE', ' on ', '1', '“yes”'].map(parseYesNo)).not.toContain(false);
  expect(['no', 'N', 'False', 'off', '0'].map(parseYesNo)).toEqual([false, false, false, false, false]);
  expect(['maybe', '', '2'].map(parseYesNo)).toEqual([null, null, null]);
});
