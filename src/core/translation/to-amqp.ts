/**
 * Builds the bytes of a message for an AMQP consumer. An AMQP message gets a new header and keeps its bare message
 * byte for byte. An MQTT message becomes one `data` section. Source: AMQP 1.0 §3.2; docs/clients/amqp.md.
 */
import { isUtf8 } from '../../base/index.ts';
import {
  amqp,
  AmqpMessage,
  AmqpReader,
  AmqpWriter,
  decodeAmqpValue,
  DESCRIPTOR,
  encodeAmqpValue,
  NO_SECTION,
  unlessMalformed,
  type AmqpFields,
  type AmqpValue,
} from '../amqp/index.ts';
import {
  correlationIdOf,
  decodeMessageProperties,
  DEFAULT_PRIORITY,
  type GeneratedHeaders,
  type Message,
  type NamedProperties,
  type MessageContent,
} from '../broker/index.ts';
import { addressText, DESTINATION_KINDS, kindOfAddress, type Naming } from './addresses.ts';
import { DUPLICATE_ID_PROPERTY, MARK_ANNOTATION, markOf, NO_ID_MARK } from './received-mark.ts';

export type OutgoingTerms = Readonly<{
  /** The number of earlier deliveries that count; at least 1 if the consumer may have seen the message. */
  deliveryCount: number;
  /** Pair time. */
  now: number;
  /** What consumers have added with the outcome `modified`, from `mergeAnnotations`; null: nothing. */
  annotations: Uint8Array | null;
  naming: Naming;
  headers: GeneratedHeaders;
  /** Only for a forward: see `hops.ts`. */
  hops?: string | null;
  /** True for a program: a message with a duplicate ID, or a dead letter, gets its mark. See `received-mark.ts`. */
  marksReceived?: boolean;
}>;

/** Message annotations by their key, each with its encoded value. */
type Annotations = Map<string, Uint8Array>;

const ALL = { count: Infinity, bytes: Infinity } as const;
const UINT_MAX = 0xffff_ffff;
const ADDED_BYTES_MAX = 16 * 1024;
export const DEAD_LETTER_PROPERTY = /^dead-letter-(?:queue|reason|time)$/;
export const DEAD_LETTER_ANNOTATION = 'x-opt-dead-letter-queue';

/** Has all properties in their order, if a name occurs twice. */
export const PAIRS_ANNOTATION = 'x-opt-mqtt-user-properties';
export const HOPS_PROPERTY = 'lockstep-hops';
export const HOPS_ANNOTATION = `x-opt-${HOPS_PROPERTY}`;

/** Shared, so that the headers of many messages take one block of memory. */
const writer = new AmqpWriter(8192);

/** That of most messages: durable, the default priority, no ttl, and a first delivery. */
const USUAL_HEADER = new AmqpWriter()
  .descriptor(DESCRIPTOR.header)
  .value(amqp.list([true, amqp.ubyte(DEFAULT_PRIORITY), null, false, amqp.uint(0)]))
  .take();

const hasUsualHeader = ({ header, expiresAt }: Message, { deliveryCount }: OutgoingTerms): boolean =>
  header?.isDurable === true &&
  header.priority === DEFAULT_PRIORITY &&
  expiresAt === null &&
  deliveryCount === 0;

export const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

const DUPLICATE_ID = Buffer.from(DUPLICATE_ID_PROPERTY);
/** A message with longer annotations and properties is refused. */
const PROPERTIES_BYTES_MAX = 256 * 1024;

/** Returns null if it has no duplicate ID. Searching the bytes first saves decoding most messages. */
function markWithId(message: Message, payload: Buffer): string | null {
  const start = payload.length > PROPERTIES_BYTES_MAX ? payload.subarray(0, PROPERTIES_BYTES_MAX) : payload;
  const at = start.indexOf(DUPLICATE_ID);
  const sections = at === -1 ? undefined : unlessMalformed(() => new AmqpMessage(payload));
  if (sections === undefined || at >= sections.bodyStart) return null;
  return markOf(message, sections, sections.applicationProperties().get(DUPLICATE_ID_PROPERTY));
}

/** Returns the payload of a delivery in two pieces, which must not be modified. The second is a view. Never throws. */
export function toAmqp(message: Message, terms: OutgoingTerms): readonly [Buffer, Buffer] {
  const payload = bufferOf(message.payload);
  const isMqtt = message.header === undefined;
  const { hops = null, marksReceived = false } = terms;
  const mark = marksReceived && !isMqtt ? markWithId(message, payload) : null;
  const isUnchanged =
    !isMqtt &&
    mark === null &&
    message.properties.length === 0 &&
    terms.annotations === null &&
    hops === null;
  if (isUnchanged && hasUsualHeader(message, terms)) return [USUAL_HEADER, payload];
  writeHeader(message, terms);
  if (isUnchanged) return [writer.take(), payload];
  const properties = decodeMessageProperties(message.properties, ALL);
  const added = annotationsIn(terms.annotations);
  for (const { name, value } of properties.user)
    if (DEAD_LETTER_PROPERTY.test(name)) added.set(`x-opt-${name}`, encodeAmqpValue(value));
  if (hops !== null) added.set(HOPS_ANNOTATION, encodeAmqpValue(hops));
  if (mark !== null || (marksReceived && added.has(DEAD_LETTER_ANNOTATION)))
    added.set(MARK_ANNOTATION, encodeAmqpValue(mark ?? NO_ID_MARK));
  if (isMqtt) writeMqttSections(message, properties, added, terms);
  const start = isMqtt || added.size === 0 ? 0 : rewriteAnnotations(payload, added);
  return [writer.take(), payload.subarray(start)];
}

/**
 * Returns the annotations to store after an outcome `modified`: `added` replaces the same keys of `stored`. If the
 * result would have more than 16 KiB, `added` is ignored.
 */
export function mergeAnnotations(stored: Uint8Array | null, added: AmqpFields): Uint8Array | null {
  if (added.size === 0) return stored;
  const merged = annotationsIn(stored);
  for (const [key, value] of added) merged.set(key, encodeAmqpValue(value));
  const own = new AmqpWriter();
  const map = own.open();
  for (const [key, value] of merged) own.symbol(key).raw(value);
  return own.closeMap(map, merged.size).length > ADDED_BYTES_MAX ? stored : own.take();
}

function annotationsIn(map: Uint8Array | null): Annotations {
  const found: Annotations = new Map();
  if (map !== null)
    for (const { name, value } of entriesOf(new AmqpReader(bufferOf(map))))
      if (name !== null) found.set(name, value);
  return found;
}

/** `name`: null if the key is not text. */
type Entry = Readonly<{ name: string | null; key: Buffer; value: Buffer }>;

/** Returns the next value in its encoded form. */
export function nextBytes(reader: AmqpReader): Buffer {
  const { at } = reader;
  reader.skip();
  return reader.between(at, reader.at);
}

/** Returns the entries of the map that the reader is at, as far as they are well-formed. */
function entriesOf(reader: AmqpReader): readonly Entry[] {
  const entries: Entry[] = [];
  unlessMalformed(() => {
    for (reader.openMap(); reader.left > 0;) {
      const isText = reader.peek() === 'symbol' || reader.peek() === 'string';
      const [key, value] = [nextBytes(reader), nextBytes(reader)];
      // After the format code, the size has one byte or four.
      entries.push({
        name: isText ? key.toString('utf8', ((key[0] ?? 0) & 0x10) === 0 ? 2 : 5) : null,
        key,
        value,
      });
    }
  });
  return entries;
}

function writeHeader({ header, qos, expiresAt }: Message, { deliveryCount, now }: OutgoingTerms): void {
  const priority = header?.priority ?? DEFAULT_PRIORITY;
  const list = writer.descriptor(DESCRIPTOR.header).open();
  writer.boolean(header?.isDurable ?? qos > 0).ubyte(priority);
  // Some libraries read a ttl of 0 as "never".
  const ttl = expiresAt === null ? null : Math.max(Math.ceil(expiresAt - now), 1);
  writer.uint(ttl !== null && ttl <= UINT_MAX ? ttl : null);
  writer.boolean(false).uint(Math.min(deliveryCount, UINT_MAX)).closeList(list, 5);
}

/** Writes the message's annotations with the added ones. Returns where the rest of its payload starts. */
function rewriteAnnotations(payload: Buffer, added: Annotations): number {
  const message = unlessMalformed(() => new AmqpMessage(payload));
  if (message === undefined) return 0;
  writeAnnotations(ownAnnotations(message), added);
  return message.bareStart;
}

const ownAnnotations = (message: AmqpMessage): readonly Entry[] =>
  message.annotationsAt === NO_SECTION
    ? []
    : entriesOf(message.reader(message.annotationsAt, message.bareStart));

/** Returns the value of a key in a map of annotations; null if it has none. */
export function valueIn(map: Uint8Array | null, key: string): AmqpValue {
  const bytes = annotationsIn(map).get(key);
  return (bytes && unlessMalformed(() => decodeAmqpValue(bufferOf(bytes)))) ?? null;
}

/** Returns the encoded value of a message annotation. */
export const annotationOf = (message: AmqpMessage, key: string): Buffer | undefined =>
  ownAnnotations(message).find(({ name }) => name === key)?.value;

/** Returns the payload of a stored message without this annotation. */
export function withoutAnnotation(message: AmqpMessage, key: string): Buffer {
  const own = ownAnnotations(message);
  const kept = own.filter(({ name }) => name !== key);
  if (kept.length === own.length) return message.bytes;
  const bare = message.bytes.subarray(message.bareStart);
  if (kept.length === 0) return bare;
  writeAnnotations(kept, new Map());
  return Buffer.concat([writer.take(), bare]);
}

const [DELAY, DELIVERY_TIME] = ['x-opt-delivery-delay', 'x-opt-delivery-time'];

/** For another broker, which would otherwise delay the message again. */
export function withRemainingDelay(content: MessageContent, delayMs: number): MessageContent {
  const message = content.header && unlessMalformed(() => new AmqpMessage(content.payload));
  if (message === undefined) return content;
  const own = ownAnnotations(message);
  const kept = own.filter(({ name }) => name !== DELAY && (name !== DELIVERY_TIME || delayMs > 0));
  if (kept.length === own.length) return content;
  writeAnnotations(kept, new Map(delayMs > 0 ? [[DELAY, encodeAmqpValue(amqp.long(delayMs))]] : []));
  return { ...content, payload: Buffer.concat([writer.take(), message.bytes.subarray(message.bareStart)]) };
}

function writeAnnotations(own: readonly Entry[], added: Annotations): void {
  const kept = own.filter(({ name }) => name === null || !added.has(name));
  const map = writer.descriptor(DESCRIPTOR.messageAnnotations).open();
  for (const { key, value } of kept) writer.raw(key).raw(value);
  for (const [key, value] of added) writer.symbol(key).raw(value);
  writer.closeMap(map, kept.length + added.size);
}

/** The values of `x-opt-jms-dest`. Qpid JMS discards a message if they have another type than `byte`. */
const KIND_BYTES = new Map(
  DESTINATION_KINDS.map((kind, number) => [kind, encodeAmqpValue(amqp.byte(number))]),
);

/** The value of `x-opt-jms-msg-type` for a BytesMessage. */
const BYTES_MESSAGE = encodeAmqpValue(amqp.byte(3));

/** Returns true if Qpid JMS would decode the payload as UTF-8 and fail. It has acknowledged the message by then. */
function isMalformedText({ contentType, isText }: NamedProperties, payload: Uint8Array): boolean {
  const isTextType = contentType === null ? isText : /^text\/|json|xml|script/i.test(contentType);
  return isTextType && !/charset="?(?!"|utf-?8)/i.test(contentType ?? '') && !isUtf8(bufferOf(payload));
}

/** Writes everything between the header and the bytes of the payload. */
function writeMqttSections(
  message: Message,
  properties: NamedProperties,
  added: Annotations,
  terms: OutgoingTerms,
): void {
  const user = properties.user.filter(({ name }) => !DEAD_LETTER_PROPERTY.test(name));
  const first = new Map<string, string>();
  for (const { name, value } of user) if (!first.has(name)) first.set(name, value);
  const annotate = (key: string, value: Uint8Array | undefined): void => {
    if (value !== undefined && !added.has(key)) added.set(key, value);
  };
  annotate('x-opt-jms-dest', KIND_BYTES.get(kindOfAddress(message.address)));
  if (properties.responseTopic !== null)
    annotate('x-opt-jms-reply-to', KIND_BYTES.get(kindOfAddress(properties.responseTopic)));
  if (isMalformedText(properties, message.payload)) annotate('x-opt-jms-msg-type', BYTES_MESSAGE);
  if (first.size < user.length) annotate(PAIRS_ANNOTATION, encodeAmqpValue(pairsOf(user)));
  writeAnnotations([], added);
  writeProperties(message, properties, terms);
  if (first.size > 0) {
    const map = writer.descriptor(DESCRIPTOR.applicationProperties).open();
    for (const [name, value] of first) writer.string(name).string(value);
    writer.closeMap(map, first.size);
  }
  writer.descriptor(DESCRIPTOR.data).binaryHead(message.payload.length);
}

export const pairsOf = (user: NamedProperties['user']): AmqpValue =>
  amqp.list(user.map(({ name, value }) => amqp.list([name, value])));

function writeProperties(
  { opId, address, arrivedAt }: Message,
  properties: NamedProperties,
  { naming, headers }: OutgoingTerms,
): void {
  const { isText, contentType, responseTopic, correlationData } = properties;
  const list = writer.descriptor(DESCRIPTOR.properties).open();
  writer.string(headers.messageId(opId)).null().string(addressText(address, naming)).null();
  writer.string(responseTopic === null ? null : addressText(responseTopic, naming));
  writer.value(correlationIdOf(correlationData));
  // A symbol has only ASCII.
  writer.symbol(contentType?.replace(/[^ -~]/g, '?') ?? (isText ? 'text/plain;charset=utf-8' : null));
  writer
    .null()
    .null()
    .timestamp(arrivedAt === undefined ? null : headers.toWall(arrivedAt))
    .closeList(list, 10);
}
