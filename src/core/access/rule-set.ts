/** The set of rules for one user, or for everybody, compiled for checks. */
import { levelsOf, type Levels } from './filters.ts';
import { RuleTree } from './rule-tree.ts';
import type { Rule } from './rule.ts';

export type ReadyRule = Readonly<{
  rule: Rule;
  /** The levels of its filter, with `%u` and `%c` unchanged. */
  levels: Levels;
  /** True if its filter contains `%u` or `%c`, so that it depends on the client. */
  isNamed: boolean;
}>;

type Trees = Readonly<Record<Rule['effect'], RuleTree<ReadyRule>>>;

const noRules = (): Trees => ({ allow: new RuleTree(), deny: new RuleTree() });

export class RuleSet {
  readonly publish = noRules();
  readonly subscribe = noRules();
  /** Keyed by the rule objects that were added. */
  readonly #ready = new Map<Rule, ReadyRule>();

  get isEmpty(): boolean {
    return this.#ready.size === 0;
  }

  add(rule: Rule): void {
    const ready = { rule, levels: levelsOf(rule.filter), isNamed: /%[uc]/.test(rule.filter) };
    this.#ready.set(rule, ready);
    for (const trees of this.#treesOf(rule)) trees[rule.effect].add(ready);
  }

  delete(rule: Rule): void {
    const ready = this.#ready.get(rule);
    if (ready === undefined) return;
    this.#ready.delete(rule);
    for (const trees of this.#treesOf(rule)) trees[rule.effect].delete(ready);
  }

  #treesOf({ action }: Rule): readonly Trees[] {
    if (action === 'both') return [this.publish, this.subscribe];
    return [action === 'publish' ? this.publish : this.subscribe];
  }
}
