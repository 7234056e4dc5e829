/** Encodes message content, lists and op IDs, in the same way for operations and stored values. */
import { assert, type ByteReader, type ByteWriter } from '../../../base/index.ts';
import { type MessageContent, type MessageHeader, NO_PROPERTIES, type OpId, type Qos } from './message.ts';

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

export const writeNumbers = (writer: ByteWriter, numbers: readonly number[]): void =>
  writeList(writer, numbers, (number) => writer.u64(number));

export const numbersIn = (reader: ByteReader): number[] => readList(reader, () => reader.u64());

const [QOS, RETAINED, PROPERTIES, EXPIRES, ARRIVED, HEADER, TRUSTED] = [3, 4, 8, 16, 32, 64, 128] as const;

/**
 * Flags (1 and 2: QoS, 4: retained, 8: has properties, 16: expires, 32: has its time of arrival, 64: has a header,
 * since format 4, 128: has a trusted origin, since format 7), address, payload, properties if any, u64 expiresAt if any, u64 arrivedAt if any, header if any.
 */
export function encodeContent(writer: ByteWriter, content: MessageContent): void {
  const { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header } = content;
  const has =
    (properties.length > 0 ? PROPERTIES : 0) +
    (expiresAt === null ? 0 : EXPIRES) +
    (arrivedAt === undefined ? 0 : ARRIVED) +
    (header === undefined ? 0 : HEADER) +
    (content.hasTrustedOrigin ? TRUSTED : 0);
  writer
    .u8(qos + (isRetained ? RETAINED : 0) + has)
    .text(address)
    .bytes(payload);
  if (properties.length > 0) writer.bytes(properties);
  if (expiresAt !== null) writer.u64(expiresAt);
  if (arrivedAt !== undefined) writer.u64(arrivedAt);
  if (header !== undefined) encodeHeader(writer, header);
}

/** Payload and properties are views. */
export function decodeContent(reader: ByteReader): MessageContent {
  const bits = reader.u8();
  const address = reader.repeatedText();
  const payload = reader.bytes();
  const properties = (bits & PROPERTIES) === 0 ? NO_PROPERTIES : reader.bytes();
  const expiresAt = (bits & EXPIRES) === 0 ? null : reader.u64();
  const arrivedAt = (bits & ARRIVED) === 0 ? undefined : reader.u64();
  const header = (bits & HEADER) === 0 ? undefined : decodeHeader(reader);
  const isRetained = (bits & RETAINED) !== 0;
  const qos = qosFrom(bits & QOS);
  const content = { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header };
  return (bits & TRUSTED) === 0 ? content : { ...content, hasTrustedOrigin: true };
}

const AMQP_FORMAT = 1;
const [DURABLE, DELAYED, GROUPED] = [1, 2, 4] as const;

/** Writes u8 format, flags (1: durable, 2: delayed, 4: in a group), u8 priority, u64 deliverAt if any, group if any. */
function encodeHeader(writer: ByteWriter, { isDurable, priority, deliverAt, groupId }: MessageHeader): void {
  const bits =
    (isDurable ? DURABLE : 0) + (deliverAt === null ? 0 : DELAYED) + (groupId === null ? 0 : GROUPED);
  writer.u8(AMQP_FORMAT).u8(bits).u8(priority);
  if (deliverAt !== null) writer.u64(deliverAt);
  if (groupId !== null) writer.text(groupId);
}

function decodeHeader(reader: ByteReader): MessageHeader {
  assert(reader.u8() === AMQP_FORMAT, 'a known format of a message');
  const bits = reader.u8();
  const priority = reader.u8();
  const deliverAt = (bits & DELAYED) === 0 ? null : reader.u64();
  const groupId = (bits & GROUPED) === 0 ? null : reader.text();
  return { format: 'amqp', isDurable: (bits & DURABLE) !== 0, priority, deliverAt, groupId };
}

/** Writes u64 seq, u32 index. */
export const encodeOpId = (writer: ByteWriter, { seq, index }: OpId): void => void writer.u64(seq).u32(index);

export function decodeOpId(reader: ByteReader): OpId {
  const seq = reader.u64();
  return { seq, index: reader.u32() };
}
