/** Parses the moment of a restore. A date that could mean two things is refused, because the wrong one would look right. */
import { InvalidArgumentError } from 'commander';
import type { Before } from '../../archive/index.ts';
import { dateText, zonedText } from '../../base/index.ts';

const MOMENT =
  /^(?:(?<day>\d{4}-\d\d-\d\d)[T ]?)?(?:(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?)? ?(?<zone>Z|UTC|(?:UTC)?[+-]\d\d?(?::?\d\d)?)?$/i;
/** By how much clocks are put back in autumn. */
const SHIFTS_MS = [3_600_000, 1_800_000];

export function parseBefore(typed: string): NonNullable<Before> {
  const text = typed.trim().replaceAll(/\s+/g, ' ');
  return /^\d{1,15}$/.test(text)
    ? { entry: Number(text) }
    : { time: parseTime(text, Date.now(), ', or the number of an entry') };
}

export const parseMoment = (typed: string): number =>
  parseTime(typed.trim().replaceAll(/\s+/g, ' '), Date.now());

/** `otherForms`: what else the flag takes. */
function parseTime(text: string, now: number, otherForms = ''): number {
  const { day, hour, minute = '00', second = '00', fraction = '', zone } = MOMENT.exec(text)?.groups ?? {};
  const offset = zone === undefined ? '' : offsetText(zone);
  const local = `${day ?? dateText(now).slice(0, 10)} ${(hour ?? '0').padStart(2, '0')}:${minute}:${second}`;
  const at = new Date(`${local.replace(' ', 'T')}.${fraction.padEnd(3, '0').slice(0, 3)}${offset}`).getTime();
  // JavaScript takes 30 February for a day in March.
  const asUtc = new Date(`${local.replace(' ', 'T')}Z`);
  const isReal = !Number.isNaN(at) && asUtc.toISOString().slice(0, 10) === local.slice(0, 10);
  if (!isReal || (day ?? (zone === undefined ? hour : undefined)) === undefined)
    throw new InvalidArgumentError(
      `Use a time such as "2027-01-05 14:03:07", or 14:03 for today${otherForms}.`,
    );
  if (zone !== undefined) return at;
  if (dateText(at) !== local) throw new InvalidArgumentError('The clocks here have skipped that time.');
  const again = SHIFTS_MS.map((ms) => at + ms).find((later) => dateText(later) === local);
  if (again !== undefined)
    throw new InvalidArgumentError(
      `The clocks here have shown that time twice. Use "${zonedText(at)}" or "${zonedText(again)}".`,
    );
  return at;
}

function offsetText(zone: string): string {
  const [, sign = '+', hours = '0', minutes = '00'] = /([+-])(\d\d?):?(\d\d)?$/.exec(zone) ?? [];
  return `${sign}${hours.padStart(2, '0')}:${minutes}`;
}
