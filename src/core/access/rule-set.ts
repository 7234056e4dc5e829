/** The set of rules for one user, one group or everybody, compiled for checks. */
import { isFamily, queueFamilyOf, type QueueFamily } from '../../base/index.ts';
import { levelsOf, type Levels } from './filters.ts';
import { RuleTree } from './rule-tree.ts';
import type { Rule } from './acl-rule.ts';

export type CompiledRule = Readonly<{
  rule: Rule;
  /** The levels of its filter, with `%u` and `%c` unchanged. */
  levels: Levels;
  /** True if its filter contains `%u` or `%c`, so that it depends on the client. */
  hasPlaceholders: boolean;
}>;

export type FamilyRule = Omit<CompiledRule, 'levels'> & Readonly<{ family: QueueFamily }>;

type Trees = Readonly<Record<Rule['effect'], RuleTree<CompiledRule>>>;

const noRules = (): Trees => ({ allow: new RuleTree(), deny: new RuleTree() });

export class RuleSet {
  /** As the first rule has spelled it. */
  readonly who: string;
  readonly publish = noRules();
  readonly subscribe = noRules();
  /** The rules for families of queues and exchanges; null until there is one. */
  families: Map<Rule, FamilyRule> | null = null;
  /** Keyed by the rule objects that were added. */
  readonly #compiled = new Map<Rule, CompiledRule>();

  constructor(who: string) {
    this.who = who;
  }

  get isEmpty(): boolean {
    return this.#compiled.size + (this.families?.size ?? 0) === 0;
  }

  add(rule: Rule): void {
    const hasPlaceholders = /%[uc]/.test(rule.filter);
    if (isFamily(rule.filter)) {
      (this.families ??= new Map()).set(rule, { rule, family: queueFamilyOf(rule.filter), hasPlaceholders });
      return;
    }
    const compiled = { rule, levels: levelsOf(rule.filter), hasPlaceholders };
    this.#compiled.set(rule, compiled);
    for (const trees of this.#treesOf(rule)) trees[rule.effect].add(compiled);
  }

  delete(rule: Rule): void {
    this.families?.delete(rule);
    const compiled = this.#compiled.get(rule);
    if (compiled === undefined) return;
    this.#compiled.delete(rule);
    for (const trees of this.#treesOf(rule)) trees[rule.effect].delete(compiled);
  }

  #treesOf({ action }: Rule): readonly Trees[] {
    if (action === 'both') return [this.publish, this.subscribe];
    return [action === 'publish' ? this.publish : this.subscribe];
  }
}
