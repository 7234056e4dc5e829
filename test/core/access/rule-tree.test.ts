import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Rule } from '../../../src/core/access/index.ts';
import { AclChecker, type AclSubject } from '../../../src/core/access/acl-checker.ts';
import { RuleSet } from '../../../src/core/access/rule-set.ts';

const setOf = (rules: readonly Rule[]): RuleSet => {
  const set = new RuleSet();
  for (const rule of rules) set.add(rule);
  return set;
};

const level = fc.constantFrom('a', 'b', 'c', '', '+', '+', '%u', '%c', 'x%c', '$s');
const filter = fc
  .tuple(fc.array(level, { minLength: 1, maxLength: 4 }), fc.boolean())
  .map(([levels, isOpen]) => [...levels, ...(isOpen ? ['#'] : [])].join('/'));
const anyRule = fc.record<Rule>({
  effect: fc.constantFrom('allow', 'allow', 'deny'),
  who: fc.constant('*'),
  action: fc.constantFrom('publish', 'subscribe', 'both'),
  filter,
  clientId: fc.constantFrom(null, null, null, 'a*'),
});
/** Names with one level and with two, and names that a rule must not match. */
const name = fc.constantFrom('a', 'b', 'a/b', 'b/c/a', '+', '$s');

test('many rules in one tree mean what they mean one by one, whatever came and went', async () => {
  await fc.assert(
    fc.property(
      fc.array(anyRule, { maxLength: 60 }),
      fc.array(anyRule, { maxLength: 60 }),
      fc.record<AclSubject>({ user: fc.option(name), clientId: name }),
      fc.array(filter, { minLength: 1, maxLength: 5 }),
      (rules, gone, subject, asked) => {
        const set = setOf([...gone.slice(0, 30), ...rules, ...gone.slice(30)]);
        for (const rule of gone) set.delete(rule);
        const together = new AclChecker(subject, [set], false, { rules: 0 });
        // A single rule is at the root, which every search checks.
        const alone = rules.map((rule) => setOf([rule]));
        const oneByOne = new AclChecker(subject, alone, false, { rules: 0 });
        for (const text of asked.map((one) => one.replaceAll('%', ''))) {
          expect(together.maySubscribe(text), text).toBe(oneByOne.maySubscribe(text));
          const topic = text.replaceAll(/[+#]/g, 'a');
          expect(together.mayPublish(topic), topic).toBe(oneByOne.mayPublish(topic));
        }
        for (const rule of rules) set.delete(rule);
        expect(set.isEmpty).toBe(true);
      },
    ),
    { numRuns: 2000 },
  );
});

test('a question looks at the rules that have to do with it, and not at ten thousand others', () => {
  const rules = Array.from({ length: 10_000 }, (_, n): Rule => ({
    effect: n % 10 === 0 ? 'deny' : 'allow',
    who: '*',
    action: 'both',
    filter: n % 10 === 0 ? `site/${n - 1}/%c/secret` : `site/${n}/${n % 2 === 0 ? '%c/#' : '#'}`,
    clientId: null,
  }));
  const tally = { rules: 0 };
  const rights = new AclChecker({ user: null, clientId: 'c' }, [setOf(rules)], false, tally);
  expect([rights.mayPublish('site/9/x'), rights.mayPublish('site/9/c/secret')]).toEqual([true, false]);
  expect([rights.maySubscribe('site/7/#'), rights.maySubscribe('site/8/#')]).toEqual([true, false]);
  expect([rights.maySubscribe('site/4/c/#'), rights.maySubscribe('site/4/#')]).toEqual([true, false]);
  expect(tally.rules).toBeLessThan(100);
});
