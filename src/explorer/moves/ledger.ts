/**
 * Counts the events that have a bound. Other events are not counted, so that the worlds before and after them can
 * be equal.
 */
import type { Bounds, Setting } from '../setting.ts';
import type { Ledger } from '../world/world.ts';

export const isLeft = (ledger: Ledger, { bounds }: Setting, what: keyof Bounds): boolean =>
  ledger.happened[what] < bounds[what];

export function counted(ledger: Ledger, { bounds }: Setting, what: keyof Bounds): Ledger {
  if (bounds[what] === Infinity) return ledger;
  return { ...ledger, happened: { ...ledger.happened, [what]: ledger.happened[what] + 1 } };
}
