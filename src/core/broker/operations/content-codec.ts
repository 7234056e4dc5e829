/** Encodes message content, lists and op IDs, in the same way for operations and stored values. */
import type { ByteReader, ByteWriter } from '../../../base/index.ts';
import { type MessageContent, NO_PROPERTIES, type OpId, type Qos } from './message.ts';

export const qosFrom = (byte: number): Qos => (byte === 2 ? 2 : byte === 1 ? 1 : 0);

/** Reads a list: the number of items, then the items. */
export function readList<T>(reader: ByteReader, item: () => T): T[] {
  const items: T[] = [];
  for (let left = reader.u32(); left > 0; left -= 1) items.push(item());
  return items;
}

export function writeList<T>(writer: ByteWriter, items: readonly T[], write: (item: T) => void): void {
  writer.u32(items.length);
  for (const item of items) write(item);
}

const [QOS, RETAINED, PROPERTIES, EXPIRES, ARRIVED] = [3, 4, 8, 16, 32] as const;

/**
 * Flags (1 and 2: QoS, 4: retained, 8: has properties, 16: expires, 32: has its time of arrival), address, payload,
 * properties if any, u64 expiresAt if any, u64 arrivedAt if any.
 */
export function encodeContent(writer: ByteWriter, content: MessageContent): void {
  const { address, payload, qos, isRetained, properties, expiresAt, arrivedAt } = content;
  const has =
    (properties.length > 0 ? PROPERTIES : 0) +
    (expiresAt === null ? 0 : EXPIRES) +
    (arrivedAt === undefined ? 0 : ARRIVED);
  writer
    .u8(qos + (isRetained ? RETAINED : 0) + has)
    .text(address)
    .bytes(payload);
  if (properties.length > 0) writer.bytes(properties);
  if (expiresAt !== null) writer.u64(expiresAt);
  if (arrivedAt !== undefined) writer.u64(arrivedAt);
}

/** Payload and properties are views. */
export function decodeContent(reader: ByteReader): MessageContent {
  const bits = reader.u8();
  const address = reader.text();
  const payload = reader.bytes();
  const properties = (bits & PROPERTIES) === 0 ? NO_PROPERTIES : reader.bytes();
  const expiresAt = (bits & EXPIRES) === 0 ? null : reader.u64();
  const arrivedAt = (bits & ARRIVED) === 0 ? undefined : reader.u64();
  const isRetained = (bits & RETAINED) !== 0;
  return { address, payload, qos: qosFrom(bits & QOS), isRetained, properties, expiresAt, arrivedAt };
}

/** Writes u64 seq, u32 index. */
export const encodeOpId = (writer: ByteWriter, { seq, index }: OpId): void => void writer.u64(seq).u32(index);

export function decodeOpId(reader: ByteReader): OpId {
  const seq = reader.u64();
  return { seq, index: reader.u32() };
}
