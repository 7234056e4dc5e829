/**
 * The durable state as keys and values. Every key has a fixed size, however long client IDs and topics are.
 * Numbers in keys are big-endian, so the keys of one queue are adjacent and in the order of its messages.
 * Source: PROTOCOL.md §1 (state).
 *
 *     1 message     op ID                     content (see content-codec.ts), of a message with several holders (see
 *                                             shared-bodies.ts)
 *     2 session     op ID                     flags (1: refuse when full, 2: disconnected), clientId, user (empty:
 *                                             none), u32 messages, u64 bytes, u32 expirySeconds, u64 detachedAt, list
 *                                             of subscriptions (see subscription.ts), list of replays: filter, op IDs
 *                                             after, through and qos0Through (see retained-replays.ts)
 *     3 counter     queue's op ID             u64 next: the next number, u64 first: all lower numbers are settled, u32
 *                                             messages, u64 bytes. The op ID is that of the queue's session or group,
 *                                             or of a declared queue
 *     4 page        queue's op ID, number     messages of the queue from that number on (see stored-page.ts)
 *     5 retained    message's op ID           its publisher (empty: not known), then its content, unless the message
 *                                             has a key of its own
 *     6 will        op ID                     clientId, will (see op-codec.ts), u64 1 + dueAt, or 0 if it is not due
 *     7 handshakes  session's op ID           u64 assignedThrough, list of u16 received, list of u64 releasing; no key
 *                                             if all are empty
 *     8 group       op ID                     flags (1: refuse when full), group, filter, u32 messages, u64 bytes
 *     9 time        nowhere                   u64 the latest pair time that was named
 *    10 holders     message's op ID           u32 number of stored holders that name the message; exists with each key
 *                                             of kind 1
 *    11 ended       queue's op ID             u64 first: the queue has ended, and its pages are being deleted
 *    12 queue       op ID                     a declared queue (see declared-queue.ts), list of failures: u64 number,
 *                                             u16 count, which only the operation `fail` writes; since store format 3
 *    13 terms       queue's op ID             further terms of a declared queue (see queue-terms.ts); no key for a
 *                                             queue of the profile; since store format 4, like 14, 15 and 18
 *    14 failures    queue's op ID, number     u32 failures of that message, in addition to those in key 12; optional
 *                                             fields (see optional-fields.ts; 1: annotations; since store format 5,
 *                                             2: u64 time of its redelivery)
 *    15 duplicateId message's op ID           u8 kind (1: resend, 2: explicit), container or address, the ID, address and
 *                                             u64 connection of a resend ID, u64 at (see duplicate-ids.ts)
 *    16, 17        users and rules           see core/access/stored.ts
 *    18 priorities  queue's op ID             list of u8 priority, u64 number from which no message has it (see
 *                                             priorities.ts); no key if all messages have had the default
 *    19 deliveryBounds queue's op ID           list of u64, one for each priority (see delivery-bounds.ts); since store
 *                                             format 6
 *    20 branch      op ID                     an XA branch (see stored-branch.ts); since store format 7
 *    21 exchange    op ID                     see routing.ts; since store format 8, like 22
 *    22 binding     op ID                     see routing.ts
 */
import { ByteReader, ByteWriter } from '../../../base/index.ts';
import { decodeContent, encodeContent, readList } from '../operations/content-codec.ts';
import { type DeclaredQueue, decodeQueue, encodeQueue } from '../operations/declared-queue.ts';
import { Message, type OpId } from '../operations/message.ts';
import {
  decodeOptionalFields,
  encodeOptionalFields,
  numberField,
  numberInField,
} from '../operations/optional-fields.ts';
import {
  decodeTerms,
  encodeTerms,
  hasTerms,
  type QueueOrigin,
  type QueueTerms,
} from '../operations/queue-terms.ts';

/** A key of the state with its new value; null deletes it. The state store has the same type. */
export type KeyChange = Readonly<{ key: Uint8Array; value: Uint8Array | null }>;

export const KINDS = {
  message: 1,
  session: 2,
  counter: 3,
  page: 4,
  retained: 5,
  will: 6,
  handshakes: 7,
  group: 8,
  time: 9,
  holders: 10,
  ended: 11,
  queue: 12,
  terms: 13,
  failures: 14,
  duplicateId: 15,
  priorities: 18,
  deliveryBounds: 19,
  branch: 20,
  exchange: 21,
  binding: 22,
} as const;

type Kind = keyof typeof KINDS;

const KEY_BYTES = 13;

export function stateKey(kind: Kind, opId: OpId): Buffer {
  const key = Buffer.allocUnsafe(KEY_BYTES);
  key.writeUInt8(KINDS[kind], 0);
  writeOpId(key, 1, opId);
  return key;
}

export const pageKey = (queue: OpId, from: number): Buffer => numberedKey(KINDS.page, queue, from);
export const failuresKey = (queue: OpId, number: number): Buffer =>
  numberedKey(KINDS.failures, queue, number);

function numberedKey(kind: number, queue: OpId, number: number): Buffer {
  const key = Buffer.allocUnsafe(KEY_BYTES + 8);
  key.writeUInt8(kind, 0);
  writeOpId(key, 1, queue);
  writeU64(key, KEY_BYTES, number);
  return key;
}

/** The first possible key of a kind, and the end of the kind before it. */
export const firstKeyOf = (kind: number): Buffer => Buffer.from([kind]);

export const keyKindOf = (key: Buffer): number => key.readUInt8(0);

/** Reads the op ID, which follows the kind in every key. */
export const opIdInKey = (key: Buffer): OpId => readOpId(key, 1);
export const numberInKey = (key: Buffer): number => readU64(key, KEY_BYTES);

/** Computes its value when it is first read. */
export class LazyChange implements KeyChange {
  readonly key: Uint8Array;
  #make: (() => Uint8Array) | null;
  #value: Uint8Array | null = null;

  constructor(key: Uint8Array, make: () => Uint8Array) {
    this.key = key;
    this.#make = make;
  }

  get value(): Uint8Array | null {
    this.compute();
    return this.#value;
  }

  compute(): void {
    if (this.#make !== null) this.#value = this.#make();
    this.#make = null;
  }
}

/** `failures`: how many readers have failed to process a message, by its number. */
export type StoredQueue = Readonly<{ declared: DeclaredQueue; failures: ReadonlyMap<number, number> }>;

export function queueValue(declared: DeclaredQueue, failures: ReadonlyMap<number, number>): Buffer {
  const writer = new ByteWriter(64);
  encodeQueue(writer, declared);
  writer.u32(failures.size);
  for (const [number, count] of failures) writer.u64(number).u16(count);
  return writer.take();
}

export function queueFrom(value: Buffer): StoredQueue {
  const reader = new ByteReader(value);
  const declared = decodeQueue(reader);
  return { declared, failures: new Map(readList(reader, () => [reader.u64(), reader.u16()] as const)) };
}

type StoredTerms = Readonly<{ origin: QueueOrigin; terms?: QueueTerms | undefined }>;

/** Returns null if the queue has no such key. */
export function termsValue({ origin, terms }: StoredTerms): Buffer | null {
  if (origin === 'profile' && !hasTerms(terms)) return null;
  const writer = new ByteWriter(8);
  encodeTerms(writer, origin, terms);
  return writer.take();
}

export const termsFrom = (value: Buffer | null): StoredTerms =>
  value === null ? { origin: 'profile' } : decodeTerms(new ByteReader(value));

/** `annotations`: those that a consumer has left with the message. `dueAt`: pair time (ms) of its redelivery. */
export type MessageFailures = Readonly<{
  count: number;
  annotations: Uint8Array | undefined;
  dueAt: number | undefined;
}>;

export function failuresValue({ count, annotations, dueAt }: MessageFailures): Buffer {
  const writer = new ByteWriter(8).u32(count);
  encodeOptionalFields(writer, [annotations, numberField(dueAt)]);
  return writer.take();
}

export function failuresFrom(value: Buffer): MessageFailures {
  const reader = new ByteReader(value);
  const count = reader.u32();
  const [annotations, dueAt] = decodeOptionalFields(reader, 2);
  return { count, annotations, dueAt: numberInField(dueAt) };
}

export function messageValue(message: Message): Buffer {
  const writer = new ByteWriter(40 + message.address.length + message.bytes);
  encodeContent(writer, message);
  return writer.take();
}

/** The payload is a view into `value`. */
export const messageFrom = (opId: OpId, value: Buffer): Message =>
  new Message(opId, decodeContent(new ByteReader(value)), true);

/** The summary of a queue, known without reading its pages. */
export type QueueCounter = Readonly<{ next: number; first: number; messages: number; bytes: number }>;

export const counterValue = ({ next, first, messages, bytes }: QueueCounter): Buffer =>
  new ByteWriter(28).u64(next).u64(first).u32(messages).u64(bytes).take();

export function counterFrom(value: Buffer): QueueCounter {
  const reader = new ByteReader(value);
  return { next: reader.u64(), first: reader.u64(), messages: reader.u32(), bytes: reader.u64() };
}

export const timeValue = (latest: number): Buffer => new ByteWriter(8).u64(latest).take();

export const timeFrom = (value: Buffer): number => new ByteReader(value).u64();

export const endedValue = (first: number): Buffer => new ByteWriter(8).u64(first).take();

export const endedFrom = (value: Buffer): number => new ByteReader(value).u64();

export const holdersValue = (holders: number): Buffer => new ByteWriter(4).u32(holders).take();

export const holdersFrom = (value: Buffer): number => new ByteReader(value).u32();

/** The op ID as text, for use as a map key. */
export const opIdText = (opId: OpId): string => `${opId.seq}/${opId.index}`;

function writeOpId(bytes: Buffer, at: number, opId: OpId): void {
  writeU64(bytes, at, opId.seq);
  bytes.writeUInt32BE(opId.index, at + 8);
}

const readOpId = (bytes: Buffer, at: number): OpId => ({
  seq: readU64(bytes, at),
  index: bytes.readUInt32BE(at + 8),
});

function writeU64(bytes: Buffer, at: number, value: number): void {
  bytes.writeUInt32BE(Math.floor(value / 0x1_0000_0000), at);
  bytes.writeUInt32BE(value % 0x1_0000_0000, at + 4);
}

const readU64 = (bytes: Buffer, at: number): number =>
  bytes.readUInt32BE(at) * 0x1_0000_0000 + bytes.readUInt32BE(at + 4);
