/**
 * The mark of a delivery, which says that the message came from this pair, and with which duplicate ID. If a program sends the
 * message again with that ID, it does not repeat the first send. Each protocol carries the mark in a place that its clients keep:
 * a message annotation in AMQP, a header in STOMP, and `originalTransactionId` in OpenWire. Source: docs/clients/jms.md.
 */
import { textHash } from '../../base/index.ts';
import { valueText, type AmqpMessage, type AmqpValue } from '../amqp/index.ts';
import type { Message } from '../broker/index.ts';

export const DUPLICATE_ID_PROPERTY = '_AMQ_DUPL_ID';
export const MARK_ANNOTATION = 'x-opt-lockstep-received';
/** The mark of a message that had no duplicate ID. */
export const NO_ID_MARK = 'none';

const MARK = /^\d+\.\d+\.\w+\.(\w+)$/;
const MARK_LENGTH_MAX = 100;

const hashOf = (text: string): string => (textHash(text) >>> 0).toString(36);

/** Returns the duplicate ID that a value of `DUPLICATE_ID_PROPERTY` stands for; null: none. */
export const duplicateIdIn = (value: AmqpValue = null): string | null =>
  (value === null ? '' : valueText(value)) || null;

/**
 * Uses only what is stored, so the mark is equal on both servers and in each redelivery. A message with a duplicate ID is always
 * in the journal. The hash of its properties tells apart messages with one op ID, such as dead letters of one entry.
 */
export function markOf(message: Message, sections: AmqpMessage, idValue: AmqpValue | undefined): string {
  const id = duplicateIdIn(idValue);
  // The pair does not look for duplicates among MQTT's messages.
  if (id === null || message.header === undefined) return NO_ID_MARK;
  const head =
    sections.bytes.toString('latin1', 0, sections.bodyStart) +
    Buffer.from(message.properties).toString('latin1');
  return `${message.opId.seq}.${message.opId.index}.${hashOf(head)}.${hashOf(id)}`;
}

/** False for what earlier releases gave a delivery, which does not show its duplicate ID. */
export const isMark = (text: string): boolean => text === NO_ID_MARK || MARK.test(text);

/** Returns the text under which a send's duplicate ID is remembered. `mark`: the one that it was sent with; null: none. */
export function rememberedId(id: string, mark: string | null): string {
  if (mark === null || mark === NO_ID_MARK) return id;
  const deliveredHash = MARK.exec(mark)?.[1];
  const isUnchanged = deliveredHash === undefined || deliveredHash === hashOf(id);
  return isUnchanged ? `${id} ${mark.slice(-MARK_LENGTH_MAX)}` : id;
}
