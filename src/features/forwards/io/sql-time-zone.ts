/**
 * Converts times with a time zone offset to UTC for columns of times. PostgreSQL ignores the zone for a `timestamp`
 * column, and reads GMT+0100 as 100 hours west of Greenwich. Source: PostgreSQL's manual, §8.5.1.3 and appendix B.5.
 */
import type { TimeReading } from './sql-time.ts';

export type TimeType = 'date' | 'timestamp' | 'timestamptz';

/** PostgreSQL refuses longer texts. */
const LENGTH_MAX = 256;

/** 1:30, 01:30:00.25 PM, or the 013000 in 20261228T013000. */
const CLOCK =
  /(?:(?<![\d+])(\d\d?):(\d\d)(?::(\d\d))?|(?<=\d[T ])(?<=\d{6}.|-\d\dT)(\d\d)(\d\d)(\d\d)?)(?:[.,](\d+))?(?: ?([ap])m\b)?/i;
/** +01:00, -0530, GMT+1 or Z. A year may follow it, or the name of the zone as JavaScript, Java and Go write it. */
const OFFSET =
  /^(?: ?(?:GMT|UTC?)? ?([+-])(\d\d?)(?::?(\d\d))?|Z| ?GMT| ?UTC)( \d{4})?(?: ?\(.*\)|\[.*\]| [a-z]{3,5}| [+-]\d+)?$/i;

const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const WEEKDAY = /^(sun|mon|tue|wed|thu|fri|sat)[a-z]*,? /i;
/** The words in a time that name no zone other than UTC. */
const PLAIN_WORD = new RegExp(
  `^((${MONTHS.join('|')}|sun|mon|tue|wed|thu|fri|sat).*|t|[ap]m|at|on|ad|bc|z|zulu|utc?|gmt)$`,
  'i',
);

const REMEDY = 'Send it as in 2026-12-28T01:30:00+01:00';

/** Returns null for a text that PostgreSQL reads correctly, or refuses. */
export function zonedTimeIn(written: string, type: TimeType): TimeReading | null {
  if (/^[\d:.T -]*\dZ$/.test(written)) return null;
  const text = written.trim().replaceAll(/\s+/g, ' ');
  if (text.length > LENGTH_MAX) return null;
  const clock = CLOCK.exec(text);
  if (clock === null) return type !== 'date' && /(GMT|UTC)[+-]\d/i.test(text) ? unclear(type) : null;
  const [before, after] = [text.slice(0, clock.index), text.slice(clock.index + clock[0].length)];
  const offset = OFFSET.exec(after);
  if (offset === null) return isMisread(before, after, type) ? unclear(type) : null;
  const [, sign = '+', hours = '0', minutes = '00', year = ''] = offset;
  if (Number(hours) > 15 || Number(minutes) > 59) return { why: `has an offset that no zone has. ${REMEDY}` };
  const offsetMs = Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  const local = dayIn(before + year) + clockMs(clock);
  if (!Number.isNaN(local)) {
    // A date is the day of the device.
    const utc = new Date(type === 'date' ? dayIn(before + year) : local - offsetMs).toISOString();
    return { time: utc.replace(/\.000Z$/, clock[7] === undefined ? 'Z' : `.${clock[7]}Z`) };
  }
  // Only the database can read this date.
  if (type === 'timestamp' && offsetMs !== 0) return unclear(type);
  return { time: `${before}${clock[0]} ${sign}${hours}:${minutes}${year}` };
}

const unclear = (type: TimeType): TimeReading => ({
  why:
    type === 'timestamp'
      ? `has a time zone that a timestamp column would ignore. ${REMEDY}, or use the type timestamptz`
      : `has a time zone that PostgreSQL would misread. ${REMEDY}`,
});

/** Returns true if the text around the time of day has a zone that would be ignored or reversed. */
function isMisread(before: string, after: string, type: TimeType): boolean {
  if (type === 'date') return false;
  const hasZoneWord = (`${before} ${after}`.match(/[a-z]+/gi) ?? []).some((word) => !PLAIN_WORD.test(word));
  // Etc/GMT+1 is the name of a zone.
  const isReversed =
    /(?<!\/)\b(GMT|UTC?) ?[+-]\d/i.test(`${before} ${after}`) || /^ ?[a-z]+[+-]\d[\d:]*$/i.test(after);
  return isReversed || (type === 'timestamp' && (hasZoneWord || /(^| )[+-]\d/.test(after)));
}

/** Reads a date that starts with the year or names the month. Returns its start in UTC (ms since 1970), or NaN. */
function dayIn(text: string): number {
  const parts = text.replace(WEEKDAY, '').match(/[a-z]{2,}|\d+/gi) ?? [];
  const named = parts.findIndex((part) => MONTHS.includes(part.slice(0, 3).toLowerCase()));
  const numbers = parts.filter((_, n) => n !== named).sort((a, b) => b.length - a.length);
  const month = MONTHS.indexOf(parts[named]?.slice(0, 3).toLowerCase() ?? '') + 1;
  const ordered = named < 0 ? parts : [numbers[0] ?? '', String(month), ...numbers.slice(1)];
  const digits = ordered.map((part) => part.padStart(2, '0')).join('-');
  const day = digits.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  const ms = /^\d{4}-\d\d-\d\d$/.test(day) ? Date.parse(day) : NaN;
  // JavaScript reads 30 February as a day in March.
  return !Number.isNaN(ms) && new Date(ms).toISOString().startsWith(day) ? ms : NaN;
}

/** Returns the whole seconds since midnight in ms, or NaN. */
function clockMs(clock: RegExpExecArray): number {
  const [hour = 0, minute = 0, second = 0] = [1, 2, 3].map((n) => Number(clock[n] ?? clock[n + 3] ?? 0));
  const half = clock[8]?.toLowerCase();
  const hasOddFraction = clock[7] !== undefined && (clock[3] ?? clock[6]) === undefined;
  const hours = half === undefined ? hour : (hour % 12) + (half === 'p' ? 12 : 0);
  const seconds = (hours * 60 + minute) * 60 + second;
  const isValid = minute < 60 && second <= 60 && seconds <= 86_400 && (half === undefined || hour <= 12);
  return isValid && !hasOddFraction ? seconds * 1000 : NaN;
}
