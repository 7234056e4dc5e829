/** Defines what a server reports about damage in its store, and the words for it. Source: PROTOCOL.md §2 Repair. */
import { countWithNoun, type ServerName } from '../../base/index.ts';
import type { DamageLoss } from '../../reports/index.ts';

const NAMES_MAX = 5;
/** A disk should be replaced after this many repairs within this many days. */
const FAILING_DISK = { repairs: 3, days: 30 };

export const lostMessages = (losses: readonly DamageLoss[]): number =>
  losses.reduce((sum, { messages }) => sum + messages, 0);

export function lossesText(losses: readonly DamageLoss[]): string {
  const names = losses
    .slice(0, NAMES_MAX)
    .map(({ name, messages }) => (losses.length > 1 ? `${name} (${messages})` : name));
  const more = losses.length > NAMES_MAX ? ` and ${losses.length - NAMES_MAX} more` : '';
  return `${countWithNoun(lostMessages(losses), 'damaged message')} of ${names.join(', ')}${more}`;
}

/** Returns the number of recent repairs if the store keeps getting damaged; otherwise 0. */
function frequentRepairs(repairs: readonly number[], now: number): number {
  const { length } = repairs.filter((at) => now - at < FAILING_DISK.days * 86_400_000);
  return length < FAILING_DISK.repairs ? 0 : length;
}

/** Returns null unless the store keeps getting damaged. */
export function frequentRepairsText(
  server: ServerName,
  repairs: readonly number[],
  now: number,
): string | null {
  const count = frequentRepairs(repairs, now);
  return count === 0
    ? null
    : `The store of the ${server} was repaired ${count} times in ${FAILING_DISK.days} days.`;
}
