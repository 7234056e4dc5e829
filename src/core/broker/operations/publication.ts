/**
 * What a message remembers of exchanges: where it was published, and the queues that it has left as a dead letter. The
 * server writes both into its properties, so they stay with it through moves, exports and replays. Since format 8.
 */
import {
  DEFAULT_EXCHANGE,
  escapeKey,
  isRoutedAddress,
  LIMITS,
  prefixIn,
  QUEUES,
  unescaped,
  writtenName,
  type Publication,
} from '../../../base/index.ts';
import type { MessageContent } from './message.ts';
import { userProperty, withUserProperties } from './user-properties.ts';

const [EXCHANGE, KEY, DEATHS] = ['amqp-exchange', 'amqp-routing-key', 'dead-letter-history'] as const;

/** A property holds 65,535 bytes, and a character takes up to three. */
const DEATHS_LENGTH_MAX = 20_000;

export type DeathReason = 'rejected' | 'expired' | 'maxlen' | 'delivery_limit';

/** A message has left `queue` for this reason `count` times. The rest is from the first time. `at`: pair time (ms). */
export type Death = Publication &
  Readonly<{ queue: string; reason: string; count: number; at: number; isFirst: boolean }>;

/** An MQTT client writes all properties of its message itself. */
const serverProperty = (content: MessageContent, name: string): string | null =>
  content.header === undefined && content.hasTrustedOrigin !== true
    ? null
    : userProperty(content.properties, name);

export const withPublication = (properties: Uint8Array, { exchange, key }: Publication): Uint8Array =>
  withUserProperties(properties, { [EXCHANGE]: exchange, [KEY]: escapeKey(key) });

/** Returns null if the message has passed no exchange. */
export function storedPublication(content: MessageContent): Publication | null {
  const exchange = serverProperty(content, EXCHANGE);
  return exchange === null ? null : { exchange, key: unescaped(serverProperty(content, KEY) ?? '') };
}

/** A message of this queue that remembers none counts as sent to it through the default exchange. */
export const publicationOf = (content: MessageContent, queue: string): Publication =>
  storedPublication(content) ?? { exchange: prefixIn(queue) + DEFAULT_EXCHANGE, key: writtenName(queue) };

/** Returns the message as those see it who know no exchanges: as if it had been sent to this queue. */
export const asQueued = (content: MessageContent, queue: string): MessageContent =>
  isRoutedAddress(content.address) ? { ...content, address: QUEUES + queue } : content;

/** The latest comes first. An operator can import any text as this property, so each line is checked. */
export function deathsOf(content: MessageContent): readonly Death[] {
  const lines = serverProperty(content, DEATHS)?.split(' ') ?? [];
  return lines.slice(0, LIMITS.deathsPerMessage).flatMap((line) => {
    const [, queue = '', reason, count, at, first, exchange = '', key = ''] =
      /^([^#]+)#([a-z_]{1,20})#(\d{1,15})#(\d{1,15})#([01])#([^#]+)#(.*)$/.exec(line) ?? [];
    if (reason === undefined) return [];
    const names = { queue: unescaped(queue), exchange: unescaped(exchange), key: unescaped(key) };
    return { ...names, reason, count: Number(count), at: Number(at), isFirst: first === '1' };
  });
}

const field = (text: string): string => escapeKey(text).replace(/[ #]/g, encodeURIComponent);

const lineOf = ({ queue, reason, count, at, isFirst, exchange, key }: Death): string =>
  [field(queue), reason, count, at, isFirst ? 1 : 0, field(exchange), field(key)].join('#');

/** Returns the history with one more death. At its limits it forgets the oldest, but not the first. */
export function deathsAfter(
  earlier: readonly Death[],
  next: Omit<Death, 'count' | 'isFirst'>,
): readonly Death[] {
  const same = earlier.find(({ queue, reason }) => queue === next.queue && reason === next.reason);
  const latest = same
    ? { ...same, count: same.count + 1 }
    : { ...next, count: 1, isFirst: earlier.length === 0 };
  const kept: Death[] = [];
  const all = [latest, ...earlier.filter((death) => death !== same)];
  let length = 0;
  for (const death of all) {
    length += lineOf(death).length;
    const isWithin = kept.length < LIMITS.deathsPerMessage && length <= DEATHS_LENGTH_MAX;
    if (death.isFirst && kept.length === LIMITS.deathsPerMessage) kept.pop();
    if (isWithin || death.isFirst) kept.push(death);
  }
  return kept;
}

export const withDeaths = (properties: Uint8Array, deaths: readonly Death[]): Uint8Array =>
  withUserProperties(properties, { [DEATHS]: deaths.map(lineOf).join(' ') });

/** True if the message would come back to this queue for ever, because no consumer has rejected it on its way round. */
export function isCycle(deaths: readonly Death[], queue: string): boolean {
  for (const death of deaths) {
    if (death.reason === 'rejected') return false;
    if (death.queue === queue) return true;
  }
  return false;
}
