/** @module-tag slow */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isCovered, isMatched, isOverlap, levelsOf } from '../../../src/core/access/filters.ts';
import { topicMatches } from '../../../src/core/broker/index.ts';
import { forms } from '../../support/forms.ts';

/**
 * One more name and one more level than the filters have, and names that start with $. These cover all
 * differences.
 */
const NAMES = ['a', 'b', '', '$s', 'other'];
const TOPICS = NAMES.flatMap((a) => [
  a,
  ...NAMES.flatMap((b) => [
    `${a}/${b}`,
    ...NAMES.flatMap((c) => [`${a}/${b}/${c}`, ...NAMES.map((d) => `${a}/${b}/${c}/${d}`)]),
  ]),
]);

const level = fc.constantFrom('a', 'b', '', '$s', '+', '+', '+');
const filter = fc
  .tuple(fc.array(level, { minLength: 0, maxLength: 3 }), fc.boolean())
  .map(([levels, isOpen]) =>
    (isOpen || levels.length === 0 ? [...levels.slice(0, 2), '#'] : levels).join('/'),
  );
const matched = (by: string): string[] => TOPICS.filter((topic) => topicMatches(by, topic));

test('a topic is matched by a filter as the broker matches it', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...TOPICS), filter, (topic, by) => {
      expect(isMatched(levelsOf(topic), levelsOf(by))).toBe(topicMatches(by, topic));
    }),
    { numRuns: 2000 },
  );
});

for (const { count, tags } of forms(1000, 5000))
  test(
    `a filter is covered by others when, and only when, each topic that it matches is matched by one of them, in ${count} cases`,
    { tags },
    async () => {
      await fc.assert(
        fc.property(filter, fc.array(filter, { maxLength: 5 }), (one, others) => {
          const isAll = matched(one).every((topic) => others.some((other) => topicMatches(other, topic)));
          expect(isCovered(levelsOf(one), others.map(levelsOf))).toBe(isAll);
        }),
        { numRuns: count },
      );
    },
  );

for (const { count, tags } of forms(1000, 5000))
  test(
    `two filters overlap when, and only when, there is a topic that both match, in ${count} cases`,
    { tags },
    async () => {
      await fc.assert(
        fc.property(filter, filter, (one, other) => {
          const isCommon = matched(one).some((topic) => topicMatches(other, topic));
          expect(isOverlap(levelsOf(one), levelsOf(other))).toBe(isCommon);
          expect(isOverlap(levelsOf(other), levelsOf(one))).toBe(isCommon);
        }),
        { numRuns: count },
      );
    },
  );

test.each([
  ['a/#', ['a', 'a/+/#'], true],
  ['a/#', ['a/+/#'], false],
  ['a/#', ['a', 'a/+', 'a/+/+'], false],
  ['#', ['+/#'], true],
  ['#', ['+', '+/+/#'], true],
  ['+', ['#'], true],
  ['$s/#', ['#'], false],
  ['$s/#', ['$s/#'], true],
  ['a/+', ['a/b', 'a/c'], false],
  ['a/b/c', ['a/+/c'], true],
  ['a', [], false],
])('%s covered by %j: %j', (one, others, isSo) => {
  expect(isCovered(levelsOf(one), others.map(levelsOf))).toBe(isSo);
});
