/** Parses the start of a period on the command line. */
import { InvalidArgumentError } from 'commander';

const UNITS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Converts a duration or a date to a time. */
export function parseSince(text: string): number {
  const [, count, unit = ''] = /^(\d+)([smhd])$/.exec(text.trim()) ?? [];
  if (count !== undefined) return Date.now() - Number(count) * (UNITS[unit] ?? 0);
  // Without a time of day, JavaScript would treat the date as UTC.
  const at = new Date(/^\d{4}-\d\d-\d\d$/.test(text.trim()) ? `${text.trim()}T00:00` : text).getTime();
  if (Number.isNaN(at))
    throw new InvalidArgumentError('Use a duration such as 24h or a date such as 2026-12-18.');
  return at;
}
