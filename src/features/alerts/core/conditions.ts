/** Decides whether the fields of an event meet the conditions of a trigger. */
import { matchesPattern, type Condition } from '../../../base/index.ts';
import { parseCause } from '../../../core/verdict/index.ts';
import type { Trigger, Triggers } from './trigger-options.ts';

export const meetsConditions = ({ when }: Pick<Trigger, 'when'>, fields: object): boolean =>
  Object.entries(when).every(([name, condition]) => {
    const value: unknown = Reflect.get(fields, name);
    if (name === 'cause') return causesIn(String(value)).some((cause) => isCauseMeant(condition, cause));
    // Queues are named with `*` everywhere else in a profile.
    return name === 'queue' && 'anyOf' in condition
      ? condition.anyOf.some((matches) => meetsCondition({ matches }, value))
      : meetsCondition(condition, value);
  });

/** Splits the field `cause`, which has several for a problem. */
export const causesIn = (field: string): string[] => field.split(', ');

export const isCauseMeant = (condition: Condition, cause: string): boolean =>
  meetsCondition(condition, parseCause(cause)?.cause ?? cause);

/** True if the trigger has conditions for which the numbers of queues must be checked regularly. */
export const watchesQueues = ({ on, when }: Pick<Trigger, 'on' | 'when'>): boolean =>
  on === 'named-queue' && Object.keys(when).some((name) => name !== 'queue' && name !== 'present');

/** Returns true if a field meets the condition of a trigger. Ignores case. */
export function meetsCondition(condition: Condition, value: unknown): boolean {
  if ('above' in condition) return Number(value) > condition.above;
  if ('below' in condition) return Number(value) < condition.below;
  const text = String(value).toLowerCase();
  return 'anyOf' in condition
    ? condition.anyOf.some((one) => one.toLowerCase() === text)
    : matchesPattern(text, condition.matches.toLowerCase());
}

/** Returns the limits that triggers have for a field. A monitor must emit an event when one of them is passed. */
export const triggerThresholds = (
  triggers: Triggers,
  type: Trigger['on'],
  field: string,
  side: 'above' | 'below' = 'above',
): number[] =>
  Object.values(triggers).flatMap(({ on, when }) => {
    const condition: Readonly<Record<string, unknown>> | undefined = on === type ? when[field] : undefined;
    const level = condition?.[side];
    return typeof level === 'number' ? [level] : [];
  });
