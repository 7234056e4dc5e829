/** A pair without rules allows everything, so removing rules must leave one. */
import type { AccessOp } from './access-op.ts';
import type { AccessState } from './access-state.ts';
import { ruleKey, type Rule } from './acl-rule.ts';

/** Keeps a pair closed that has no other rule. It denies only a topic to which clients can't publish anyway. */
export const CLOSING_RULE: Rule = {
  effect: 'deny',
  who: '*',
  action: 'publish',
  filter: '$SYS',
  clientId: null,
};

export const isClosingRule = (rule: Rule): boolean => ruleKey(rule) === ruleKey(CLOSING_RULE);

/**
 * Returns the operations that remove these distinct rules. If they are the last ones, `CLOSING_RULE` replaces them, or
 * stays. The operations must meet exactly this state.
 */
export function ruleRemovalOps(
  state: Pick<AccessState, 'hasRule' | 'ruleCount'>,
  rules: readonly Rule[],
): AccessOp[] {
  const present = rules.filter((rule) => state.hasRule(rule));
  const removal = (rule: Rule): AccessOp => ({ type: 'removeRule', rule });
  if (present.length === 0 || present.length < state.ruleCount) return present.map(removal);
  return [
    { type: 'addRule', rule: CLOSING_RULE },
    ...present.filter((rule) => !isClosingRule(rule)).map(removal),
  ];
}
