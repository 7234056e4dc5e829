/** Formats numbers, sizes and times as text. */
import { bytesText, asSentence } from '../base/index.ts';

const number = new Intl.NumberFormat('en-GB');
export const countText = (value: number): string => number.format(value);

export const sizeText = (bytes: number): string => bytesText(bytes).replace(' ', '\u00a0');

/** For example `3.1 s`, `4 min`, `3 h 12 min` or `2 d 4 h`. */
export function shortSpanText(ms: number): string {
  if (ms < 100) return `${Math.max(0, Math.round(ms))}\u00a0ms`;
  if (ms < 9_950) return `${(ms / 1_000).toFixed(1)}\u00a0s`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 60) return `${seconds}\u00a0s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes}\u00a0min`;
  const [hours, days] = [Math.floor(minutes / 60), Math.floor(minutes / 1_440)];
  return days > 0 ? `${days}\u00a0d ${hours % 24}\u00a0h` : `${hours}\u00a0h ${minutes % 60}\u00a0min`;
}

const time = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });
const seconds = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const day = new Intl.DateTimeFormat('en-GB', { weekday: 'short', day: 'numeric', month: 'short' });

export const hourMinuteText = (at: number): string => time.format(at);
export const timeText = (at: number): string => seconds.format(at);

const weekday = new Intl.DateTimeFormat('en-GB', { weekday: 'short', hour: '2-digit', minute: '2-digit' });

/** For a list of the last 24 hours: `21:04:07` today, and `Wed 21:04` on the day before. */
export const eventTimeText = (at: number): string =>
  day.format(at) === day.format(Date.now()) ? seconds.format(at) : weekday.format(at);

/** For example `21:04` today, and `Wed 16 Dec, 21:04` before that. */
export const localDateText = (at: number): string =>
  day.format(at) === day.format(Date.now()) ? time.format(at) : `${day.format(at)}, ${time.format(at)}`;

/** For a client that is not connected. */
export function awayText({
  unusedSince,
  hasLeftEarlier,
  protocol,
}: Readonly<{
  unusedSince: number | null;
  hasLeftEarlier?: boolean | undefined;
  protocol?: string | undefined;
}>): string {
  // A global subscription of AMQP has no connection of its own.
  if (unusedSince === null) return protocol !== undefined ? 'in use' : 'not connected';
  return hasLeftEarlier === true ? 'away since an outage' : `away since ${localDateText(unusedSince)}`;
}

export { asSentence };

/** Cuts names that clients have chosen. A client ID may have 64 KiB. */
export const shortText = (text: string): string => (text.length > 100 ? `${text.slice(0, 100)}…` : text);

export const clientsText = (count: number): string =>
  count === 1 ? '1 client' : `${countText(count)} clients`;

export const base64Of = (bytes: Iterable<number>): string =>
  btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
