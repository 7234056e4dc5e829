/** The IDs by which a message is found, and the messages in an operation. */
import {
  cachedFieldsOf,
  type Broker,
  type Message,
  type MessageContent,
  type Op,
  type OpId,
} from '../broker/index.ts';
import type { Key } from './rows.ts';

/** JMS libraries show an ID with a prefix that its sender may never have seen. */
export const plainId = (id: string): string =>
  id.startsWith('ID:') ? id.replace(/^ID:(?:AMQP_(?:NO_PREFIX|STRING|UUID|ULONG|BINARY):)?/, '') : id;

/** Returns the message ID, the correlation ID and the values of the properties. Null: it has none. */
export function idsOf(
  message: Message,
  headers: Broker['headers'],
  properties: readonly string[],
): (string | null)[] {
  const field = cachedFieldsOf(message, headers);
  return ['JMSMessageID', 'JMSCorrelationID', ...properties].map((name) => {
    const value = field(name);
    return typeof value === 'string'
      ? value
      : typeof value === 'bigint' || typeof value === 'number' || typeof value === 'boolean'
        ? String(value)
        : null;
  });
}

/** Has 50 bits. Part of the index's format. */
export function hashOf(id: string): number {
  const text = plainId(id);
  let [high, low] = [0x9e3779b9, text.length];
  for (let n = 0; n < text.length; n += 1) {
    const code = text.charCodeAt(n);
    high = Math.imul(high ^ code, 0x85ebca6b);
    high ^= high >>> 15;
    low = Math.imul(low + code, 0xc2b2ae35);
    low ^= low >>> 13;
  }
  return (high >>> 14) * 2 ** 32 + (low >>> 0);
}

const NONE: readonly MessageContent[] = [];

export function contentsOf(op: Op): readonly MessageContent[] {
  if ('payload' in op) return [op];
  if (op.type === 'submit') return [op.content];
  return op.type === 'transact' || op.type === 'xaPrepare' ? op.sends.map(({ content }) => content) : NONE;
}

/** The key of one of them. */
export const keyOfContent = ({ type }: Op, { seq, index }: OpId, n: number): Key =>
  type === 'xaPrepare' ? [seq, index, n + 1] : [seq, index + n, 0];
