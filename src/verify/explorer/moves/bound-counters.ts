/**
 * Counts the events that have a bound. Other events are not counted, so that the worlds before and after them can
 * be equal.
 */
import type { Bounds, ExplorerSettings } from '../settings.ts';
import type { BoundCounters } from '../world/world.ts';

export const isWithinBound = (
  counters: BoundCounters,
  { bounds }: ExplorerSettings,
  what: keyof Bounds,
): boolean => counters.happened[what] < bounds[what];

export function counted(
  counters: BoundCounters,
  { bounds }: ExplorerSettings,
  what: keyof Bounds,
): BoundCounters {
  if (bounds[what] === Infinity) return counters;
  return { ...counters, happened: { ...counters.happened, [what]: counters.happened[what] + 1 } };
}
