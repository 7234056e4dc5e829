/**
 * Encodes a PUBLISH for a client. The length is computed first, so the packet is written once into one
 * buffer. Source: MQTT 3.1.1 §3.3; MQTT 5.0 §3.3.
 */
import { assert, textSize } from '../../base/index.ts';
import type { Message, Qos } from '../broker/index.ts';
import { LEVEL, PACKET } from './fields.ts';
import type { ProtocolLevel } from './packet.ts';
import { PROPERTY } from './property-table.ts';
import { varintSize, writeText, writeVarint } from './wire.ts';

/** The highest remaining length that can be encoded. Source: MQTT 3.1.1 table 2.4. */
const REMAINING_MAX = 0x0fff_ffff;

export const DUP = 8;

/** The first byte. DUP is never set with QoS 0. Source: MQTT-3.3.1-2. */
export const publishFlags = ({ qos, isRetained, isDup }: PublishHeader): number =>
  (PACKET.publish << 4) + (isDup && qos > 0 ? DUP : 0) + (qos << 1) + (isRetained ? 1 : 0);

/** Length of the whole packet. */
export function publishSize(level: ProtocolLevel, content: PublishContent, header: PublishHeader): number {
  const size = remainingSize(level, content, header, textSize(content.address));
  return 1 + varintSize(size) + size;
}

/** Without `withPayload`, returns everything before the payload. */
export function encodePublish(
  level: ProtocolLevel,
  content: PublishContent,
  header: PublishHeader,
  withPayload: boolean,
): Buffer {
  const { address, payload } = content;
  const { qos, packetId } = header;
  const addressSize = textSize(address);
  const size = remainingSize(level, content, header, addressSize);
  assert(size <= REMAINING_MAX, 'a PUBLISH exceeds the maximum length in MQTT');
  const bytes = Buffer.allocUnsafe(1 + varintSize(size) + size - (withPayload ? 0 : payload.length));
  bytes[0] = publishFlags(header);
  let at = writeVarint(bytes, size, 1);
  at = isNamed(header) ? writeText(bytes, address, addressSize, at) : writeText(bytes, '', 0, at);
  if (qos !== 0) {
    bytes[at] = packetId >> 8;
    bytes[at + 1] = packetId;
    at += 2;
  }
  if (level === LEVEL.v5) at = writeProperties(bytes, content, header, at);
  if (withPayload) bytes.set(payload, at);
  return bytes;
}

const isNamed = ({ alias }: PublishHeader): boolean => alias === null || alias.isNew;

function remainingSize(
  level: ProtocolLevel,
  { payload, properties }: PublishContent,
  header: PublishHeader,
  addressSize: number,
): number {
  const size = 2 + (isNamed(header) ? addressSize : 0) + (header.qos === 0 ? 0 : 2) + payload.length;
  if (level !== LEVEL.v5) return size;
  const propertiesSize = ownSize(header) + properties.length;
  return size + varintSize(propertiesSize) + propertiesSize;
}

/** Size of the properties that differ between clients. */
function ownSize({ ids, alias, expirySeconds }: PublishHeader): number {
  let size = (expirySeconds === null ? 0 : 5) + (alias === null ? 0 : 3);
  for (const id of ids) size += 1 + varintSize(id);
  return size;
}

function writeProperties(
  bytes: Buffer,
  { properties }: PublishContent,
  header: PublishHeader,
  start: number,
): number {
  const { ids, alias, expirySeconds } = header;
  let at = writeVarint(bytes, ownSize(header) + properties.length, start);
  if (expirySeconds !== null) {
    bytes[at] = PROPERTY.messageExpiry;
    at = bytes.writeUInt32BE(expirySeconds, at + 1);
  }
  if (alias !== null) {
    bytes[at] = PROPERTY.alias;
    at = bytes.writeUInt16BE(alias.number, at + 1);
  }
  for (const id of ids) {
    bytes[at] = PROPERTY.subscriptionId;
    at = writeVarint(bytes, id, at + 1);
  }
  if (properties.length > 0) bytes.set(properties, at);
  return at + properties.length;
}

/** How a message is sent to one client. */
export type PublishHeader = Readonly<{
  qos: Qos;
  /** 0 with QoS 0. */
  packetId: number;
  isRetained: boolean;
  isDup: boolean;
  /** Identifiers of the client's matching subscriptions. Like the next two fields, ignored in MQTT 3.1.1. */
  ids: readonly number[];
  /** `isNew`: the packet contains the topic name too. Otherwise the number replaces it. */
  alias: Readonly<{ number: number; isNew: boolean }> | null;
  /** The remaining time until the message expires; null: never. */
  expirySeconds: number | null;
}>;

/** The fields of a message that a packet contains. */
export type PublishContent = Pick<Message, 'address' | 'payload' | 'properties'>;
