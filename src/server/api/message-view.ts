/** Describes a message for operators: its facts, its MQTT 5 properties and the start of its payload. */
import { shownAddress, visibleText } from '../../base/index.ts';
import { storedPublication, decodeMessageProperties, type MessageContent } from '../../core/broker/index.ts';
import { jmsViewOf, toMqtt } from '../../core/translation/index.ts';
import type { MessageView } from '../../reports/index.ts';

/** Payload bytes of each message in a list. */
export const LISTED_BYTES_MAX = 4 * 1024;

/** A message can have 200,000 properties. */
const PROPERTIES_MAX = 100;

/**
 * The result shares no memory with the message. `bytesMax` limits the payload, and likewise the properties, which
 * get at least `LISTED_BYTES_MAX`. `toWall`: converts a pair time.
 */
export function messageViewOf(
  stored: MessageContent,
  bytesMax: number,
  toWall = (at: number) => at,
): MessageView {
  const { header } = stored;
  const [content, publication] = [toMqtt(stored), storedPublication(stored)];
  const { address, payload, qos, isRetained, expiresAt, arrivedAt } = content;
  const limits = { count: PROPERTIES_MAX, bytes: Math.max(bytesMax, LISTED_BYTES_MAX) };
  const { correlationData, ...properties } = decodeMessageProperties(content.properties, limits);
  return {
    topic: shownAddress(address),
    ...(publication && { publication }),
    at: arrivedAt === undefined ? null : toWall(arrivedAt),
    bytes: payload.length,
    qos,
    isRetained,
    expiresAt: expiresAt === null ? null : toWall(expiresAt),
    ...(header === undefined ? {} : { format: header.format, jms: jmsViewOf(stored, limits) }),
    ...(header === undefined || header.deliverAt === null ? {} : { deliverAt: toWall(header.deliverAt) }),
    properties: {
      correlationData: correlationData === null ? null : base64Of(correlationData),
      ...properties,
    },
    payload: base64Of(payload.subarray(0, bytesMax)),
    isCut: payload.length > bytesMax,
  };
}

/** Quotes a topic for the event log. A topic can have 64 KiB. */
export const quotedTopic = (topic: string): string =>
  `"${visibleText(topic.slice(0, 200))}${topic.length > 200 ? '…' : ''}"`;

const base64Of = ({ buffer, byteOffset, length }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, length).toString('base64');
