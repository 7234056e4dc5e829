/**
 * Browsing a tree of addresses in the order of their names, compared with sorting all of them.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { TopicTree } from '../../../src/core/broker/topics/topic-tree.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';

/** No level of these tests has a character below this one. */
const keyOf = (address: string): string => address.replaceAll('/', '\u0001');
const sorted = (addresses: Iterable<string>): string[] =>
  [...new Set(addresses)].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));

function firstOf<T>(items: Iterable<T>, count: number): T[] {
  const first: T[] = [];
  for (const item of items) if (first.push(item) === count) break;
  return first;
}

test.each([3, 12, 900])(
  'with %i names for a level, levels and branches are sorted and start anywhere',
  (names) => {
    const random = new SimRandom(names);
    const below = (count: number): number => parseInt(random.id().slice(0, 8), 16) % count;
    const name = (): string => {
      const n = below(names);
      return ['', 'a', 'a-b'][n] ?? String(n);
    };
    const address = (): string => Array.from({ length: 1 + below(4) }, name).join('/');
    const tree = new TopicTree<true>();
    const model = new Set<string>();
    for (let round = 0; round < 60; round += 1) {
      for (let n = 0; n < names / 10; n += 1) {
        const added = address();
        tree.set(added, true);
        model.add(added);
      }
      for (const old of model) if (below(round < 50 ? 40 : 2) === 0 && model.delete(old)) tree.delete(old);
      const all = sorted(model);
      const known = (all[below(all.length + 1)] ?? '').split('/');
      for (const branch of [
        null,
        address(),
        ...known.map((_, depth) => known.slice(0, depth + 1).join('/')),
      ]) {
        const prefix = branch === null ? '' : `${branch}/`;
        const within = all.filter((one) => one === branch || one.startsWith(prefix));
        for (const after of [null, address(), prefix + address(), within[below(within.length + 1)] ?? null])
          expect([...tree.browser.addresses(branch, after)]).toEqual(
            within.filter((one) => after === null || keyOf(one) > keyOf(after)),
          );
        const namesBelow = (start: string): string[] =>
          sorted(
            all
              .filter((one) => one.startsWith(start))
              .map((one) => one.slice(start.length).split('/')[0] ?? ''),
          );
        const first = name();
        expect(firstOf(tree.browser.subtopics(branch, first), 5)).toEqual(
          namesBelow(prefix)
            .filter((one) => one >= first)
            .slice(0, 5)
            .map((one) => ({
              address: prefix + one,
              item: model.has(prefix + one) ? true : undefined,
              subtopics: namesBelow(`${prefix}${one}/`).length,
            })),
        );
      }
    }
  },
);

test('a page or a slice visits as many nodes among 200,000 siblings as among 300', () => {
  const costs = [300, 200_000].map((count) => {
    const tree = new TopicTree<true>();
    for (let n = 0; n < count; n += 1)
      tree.set(`plant/${String((n * 7919) % count).padStart(6, '0')}/state`, true);
    const middle = String(count / 2).padStart(6, '0');
    expect(firstOf(tree.browser.subtopics('plant', middle), 100)[0]?.address).toBe(`plant/${middle}`);
    expect(firstOf(tree.browser.addresses(null, `plant/${middle}`), 100)[0]).toBe(`plant/${middle}/state`);
    expect(tree.browser.topic('plant').subtopics).toBe(count);
    return tree.browser.visited;
  });
  expect(costs).toEqual([201, 201]);
});
