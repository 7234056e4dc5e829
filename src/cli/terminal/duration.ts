/** Parses durations on the command line. */
import { InvalidArgumentError } from 'commander';
import { parseQuantity, TIME_UNITS } from '../../base/index.ts';

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: 3_600_000 };

/** Converts `60s`, `5m` or `1.5 h` to milliseconds. A number alone means seconds. */
export function parseDuration(text: string): number {
  const [, number, unit = 's'] = /^\s*(\d+(?:\.\d+)?)\s*([a-z]*)\s*$/i.exec(text) ?? [];
  const ms = Number(number) * (UNITS[unit === '' ? 's' : unit.toLowerCase()] ?? NaN);
  if (Number.isNaN(ms)) throw new InvalidArgumentError('Use a duration such as 60s or 5m.');
  return ms;
}

/** Converts `12h`, `30 minutes` or `90d` to milliseconds. The unit is required, because a number alone is ambiguous. */
export function parseTimeSpan(text: string): number {
  const [ms, ...more] = /\d\s*[a-z]/i.test(text) ? parseQuantity(text, TIME_UNITS, 1) : [];
  if (ms === undefined || more.length > 0 || ms < 1)
    throw new InvalidArgumentError('Use a duration such as 12h or 90d.');
  return ms;
}
