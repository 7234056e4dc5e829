/** Formats dates, durations, sizes and counts for people. Each variant has a different output. */

/** A date and a time of day for people, in the time zone of this process: `2026-12-18 07:58:04`. */
export function dateText(at: number): string {
  const date = new Date(at);
  const two = (part: number): string => String(part).padStart(2, '0');
  const day = `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;
  return `${day} ${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
}

/** For a time that must not be mistaken, in a form that commands take: `2026-12-18 07:58:04.250 +01:00`. */
export function zonedText(at: number): string {
  const date = new Date(at);
  const offset = -date.getTimezoneOffset();
  const zone = new Date(Math.abs(offset) * 60_000).toISOString().slice(11, 16);
  return `${dateText(at)}.${String(date.getMilliseconds()).padStart(3, '0')} ${offset < 0 ? '-' : '+'}${zone}`;
}

/** `dateText` without seconds. */
export const minuteText = (at: number): string => dateText(at).slice(0, -3);

/** For example `10:04`, in the reader's time zone. */
export const timeOfDay = (wall: number): string => dateText(wall).slice(11, 16);

/** Rounds down to one unit, for example `90 s`, `5 min` or `3 days`. */
export function durationText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3_600)} h` : `${Math.floor(seconds / 86_400)} days`;
}

/** Rounds a time for people: `0.15 ms`, `12 ms`, `3.5 s`, `95 s`. */
export function roundedTimeText(ms: number): string {
  if (ms < 10) return `${Number(ms.toPrecision(2))} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  return `${ms < 10_000 ? Number((ms / 1_000).toFixed(1)) : Math.round(ms / 1_000)} s`;
}

const DURATION_UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
  [1, 'ms'],
] as const;

/** Uses the largest unit that gives a whole number, for example `90 min`. */
export function exactDurationText(ms: number): string {
  const [size, unit] = DURATION_UNITS.find(([one]) => ms >= one && ms % one === 0) ?? [1, 'ms'];
  return `${ms / size} ${unit}`;
}

const SIZE_NAMES = ['KiB', 'MiB', 'GiB', 'TiB'] as const;

/** Returns a size for people, for example `2.0 KiB`. */
export function bytesText(bytes: number): string {
  if (bytes < 1024) return `${Math.round(bytes)} B`;
  const power = Math.min(SIZE_NAMES.length, Math.floor(Math.log2(bytes) / 10));
  return `${(bytes / 1024 ** power).toFixed(1)} ${SIZE_NAMES[power - 1] ?? ''}`;
}

/** Returns for example `64 MiB` or `2 GB`, in the largest unit of which it is a whole number. Otherwise the bytes. */
export function profileSizeText(bytes: number): string {
  const units = { GiB: 1024 ** 3, GB: 1e9, MiB: 1024 ** 2, MB: 1e6, KiB: 1024 };
  for (const [unit, size] of Object.entries(units))
    if (bytes !== 0 && bytes % size === 0) return `${bytes / size} ${unit}`;
  return String(bytes);
}

/** `toLocaleString` would set one up for each number. It is made on first use, because that loads the locale's data. */
let countFormat: Intl.NumberFormat | undefined;

/** Separates thousands, for example `12,000`. */
export const countText = (count: number): string =>
  (countFormat ??= new Intl.NumberFormat('en-US')).format(count);

/** For example `1 message` or `12,000 messages`. */
export const countWithNoun = (count: number, one: string, many = `${one}s`): string =>
  `${countText(count)} ${count === 1 ? one : many}`;

/** For example `1 file` or `12000 files`, without separators. */
export const pluralText = (count: number, one: string, many = `${one}s`): string =>
  `${count} ${count === 1 ? one : many}`;

const TIMES = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 } as const;

/** For example `2.5 s`, which a profile also accepts. */
export function profileTimeText(ms: number): string {
  if (ms === 0) return '0';
  for (const unit of ['d', 'h', 'min', 's'] as const)
    if (ms % TIMES[unit] === 0) return `${ms / TIMES[unit]} ${unit}`;
  // More digits could also be read as thousands.
  return ms > TIMES.s && ms % 100 === 0 ? `${ms / TIMES.s} s` : `${ms} ms`;
}

/** With a capital letter and a full stop. */
export const asSentence = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? '' : '.'}`;
