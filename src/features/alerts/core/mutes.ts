/**
 * Muted triggers, which send nothing for a while because an operator already knows. Both servers store them,
 * so they survive a takeover.
 */
import type { Mute } from '../../../reports/index.ts';

/** By name of the trigger. */
export type Mutes = Readonly<Record<string, Mute>>;

/** Name of the metadata entry that stores them on both servers. */
export const MUTES_KEY = 'muted';

/** Muting that an operator has forgotten ends after this time. */
export const MUTE_MS_MAX = 7 * 86_400_000;

/** Returns the mutes that apply now. Ignores invalid ones, which can come from a later release. */
export function parseMutes(text: string | null, now: number): Mutes {
  try {
    const kept = JSON.parse(text ?? '') as Record<string, Partial<Record<keyof Mute, unknown>>>; // Written by `mutesText`, maybe in another release. Checked below.
    return Object.fromEntries(
      Object.entries(kept).flatMap(([name, { until, by = '', why = '' }]) =>
        typeof until === 'number' && until > now && until <= now + MUTE_MS_MAX + CLOCKS_MS
          ? [[name, { until, by: String(by), why: String(why) }]]
          : [],
      ),
    );
  } catch {
    return {};
  }
}

/** Maximum difference between the clocks of the two servers. */
const CLOCKS_MS = 3_600_000;

/** Returns an empty text if there are none, so that no entry is stored. */
export const mutesText = (mutes: Mutes): string =>
  Object.keys(mutes).length === 0 ? '' : JSON.stringify(mutes);
