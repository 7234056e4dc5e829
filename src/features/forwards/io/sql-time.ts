/**
 * Converts Unix times for columns of times. PostgreSQL reads digits as year, month and day, so 1798360101 would be a
 * day in the year 179836. Source: PostgreSQL's manual, appendix B.1.
 */

/** The Unix times that are accepted (s): from 2000 to 2100. Within them, the number of digits shows the unit. */
const [EARLIEST, LATEST] = [946_684_800, 4_102_444_800];

const NUMBER = /^\+?(\d+)(?:\.(\d*))?(?:e([+-]?\d{1,3}))?$/i;
/** 20261227, 261227, 2026.361, and the usual first and last day. */
const DATE = /^((1[5-9]|2\d)\d{6}|\d{6}|(19|20)\d\d\.\d{3}|00010101|99991231)$/;

/** `time`: what to send in place of the text. `why`: the end of a sentence. */
export type TimeReading = Readonly<{ time: string } | { why: string }>;

/** Returns null for a text that PostgreSQL reads correctly, or refuses. `arrivedAt`: ms since 1970. */
export function unixTimeIn(written: string, arrivedAt: number): TimeReading | null {
  const text = written.trim();
  if (DATE.test(text)) return null;
  const [, integer, fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  if (integer === undefined)
    return /^(-\d+(\.\d*)?$|\d{9})/.test(text) ? { why: 'is neither a date nor a Unix time' } : null;
  const digits = (integer + fraction).replace(/^0+/, '');
  const magnitude = digits.length - fraction.length + Number(exponent);
  // Seconds, milliseconds, microseconds and nanoseconds.
  for (const point of [magnitude, magnitude - 3, magnitude - 6, magnitude - 9]) {
    if (point !== 9 && point !== 10) continue;
    const secondsText = digits.slice(0, point).padEnd(point, '0');
    const seconds = Number(secondsText);
    if (seconds < EARLIEST || seconds > LATEST) continue;
    const distance = (ms: number): number => Math.abs(ms - arrivedAt);
    if (calendarTimes(secondsText).some((ms) => distance(ms) < Math.min(distance(seconds * 1000), YEAR_MS)))
      return { why: 'could be a Unix time, or a date and a time without separators' };
    const rest = digits.slice(point, point + 9);
    return {
      time: `${new Date(seconds * 1000).toISOString().slice(0, 19)}${rest === '' ? '' : `.${rest}`}Z`,
    };
  }
  return { why: 'is neither a date nor a Unix time between the years 2000 and 2100' };
}

const YEAR_MS = 366 * 86_400_000;

/** Reads ten digits as YYYYMMDDHH and as YYMMDDHHMM. NaN if they are no such time. */
const calendarTimes = (digits: string): number[] =>
  [`${digits}00`, `20${digits}`].map((all) =>
    all.length === 12 ? Date.parse(all.replace(/(....)(..)(..)(..)(..)/, '$1-$2-$3T$4:$5Z')) : NaN,
  );
