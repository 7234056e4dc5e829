/**
 * Writes a message of OpenWire or STOMP as AMQP sections, as Qpid JMS would have sent it. So the store, selectors and
 * forwards need no further format. Source: AMQP 1.0 §3.2; docs/clients/amqp.md.
 */
import {
  amqp,
  amqpText,
  AmqpWriter,
  DESCRIPTOR,
  NO_SECTION,
  type AmqpMessage,
  type AmqpValue,
  valueText,
} from '../amqp/index.ts';
import type { NamedProperties } from '../broker/index.ts';
import {
  addressText,
  DESTINATION_KINDS,
  parseAddress,
  splitAddress,
  writtenText,
  type Destination,
  type Naming,
  type WrittenAddress,
} from './addresses.ts';
import { JMS_TYPES, type JmsType } from './jms-view.ts';
import { PAIRS_ANNOTATION, pairsOf, valueIn } from './to-amqp.ts';

/** Times are ms since 1970 on the sender's clock; 0: none. */
export type JmsMessage = Readonly<{
  type: JmsType;
  /** Bytes for a text (UTF-8), for bytes and for a serialised object. A map or list for the other two types. */
  body: Buffer | AmqpValue;
  contentType: string | null;
  messageId: string | null;
  correlationId: string | null;
  replyTo: WrittenAddress | null;
  jmsType: string | null;
  timestamp: number;
  expiration: number;
  priority: number;
  isPersistent: boolean;
  groupId: string | null;
  groupSequence: number;
  userId: string | null;
  properties: ReadonlyMap<string, AmqpValue>;
  /** All properties in their order, if a name occurs twice. */
  pairs?: NamedProperties['user'] | undefined;
  /** Where it was sent before a broker or a list of destinations passed it on. */
  originalDestination?: WrittenAddress | null;
  /** OpenWire's own bytes, if they can't be made from `body` and `properties` again. They are stored in the footer. */
  verbatim?: Verbatim | undefined;
  /** Only on arrival. With it, the sender's clock does not matter for the expiry. */
  ttl?: number;
}>;

type Verbatim = Readonly<Record<keyof typeof VERBATIM_KEYS, Buffer | null>>;

export const VERBATIM_KEYS = {
  body: 'x-opt-openwire-body',
  properties: 'x-opt-openwire-properties',
} as const;
export const ORIGIN_ANNOTATION = 'x-opt-original-destination';

const ORIGIN_BYTES = Buffer.from(ORIGIN_ANNOTATION);
const DELAY_PROPERTY = 'AMQ_SCHEDULED_DELAY';
const UINT_MAX = 0xffff_ffff;
const STRING_32 = 0xb1;

/** Shared, so that small messages take one block of memory. */
const shared = new AmqpWriter(8192);

/** `naming`: that of the sender. `storedNaming`: that of AMQP clients, who get these bytes unchanged. */
export function fromJms(
  message: JmsMessage,
  to: Destination,
  { naming, storedNaming }: Readonly<Record<'naming' | 'storedNaming', Naming>>,
): Buffer {
  const { body, replyTo, groupSequence, userId, verbatim } = message;
  const { timestamp, expiration, ttl } = timesAfterDelay(message);
  const isSmall = Buffer.isBuffer(body) && body.length < 2048;
  const writer = isSmall ? shared : new AmqpWriter(1024 + (Buffer.isBuffer(body) ? body.length : 0));
  const header = writer.descriptor(DESCRIPTOR.header).open();
  writer.boolean(message.isPersistent).ubyte(Math.min(Math.max(message.priority, 0), 9));
  writer.uint(ttl > 0 && ttl <= UINT_MAX ? ttl : null).closeList(header, 3);
  writeAnnotations(writer, message, to);
  const list = writer.descriptor(DESCRIPTOR.properties).open();
  writer.string(message.messageId).binary(userId === null ? null : Buffer.from(userId));
  writer.string(addressText(to.address, storedNaming)).string(message.jmsType);
  writer.string(replyTo && replyText(replyTo, naming, storedNaming)).value(amqpIdOf(message.correlationId));
  // A symbol has only ASCII.
  writer.symbol(message.contentType?.replace(/[^ -~]/g, '?') ?? null).null();
  writer.timestamp(timeOf(expiration)).timestamp(timeOf(timestamp));
  writer
    .string(message.groupId)
    .uint(groupSequence === 0 ? null : groupSequence >>> 0)
    .closeList(list, 12);
  if (message.properties.size > 0)
    writer
      .descriptor(DESCRIPTOR.applicationProperties)
      .value(amqp.map([...message.properties].filter(([name]) => name !== DELAY_PROPERTY)));
  writeBody(writer, message);
  if (verbatim !== undefined) writeVerbatim(writer, verbatim);
  return writer.take();
}

/** Returns the `originalDestination` of a stored message. */
export function originIn({ bytes, annotationsAt, bareStart }: AmqpMessage): WrittenAddress | null {
  const map = annotationsAt === NO_SECTION ? null : bytes.subarray(annotationsAt, bareStart);
  // Hardly any message has it, and the search is much faster than reading the map.
  const text = map?.includes(ORIGIN_BYTES) === true ? amqpText(valueIn(map, ORIGIN_ANNOTATION)) : null;
  return text === null ? null : splitAddress(text);
}

/** Returns its `AMQ_SCHEDULED_DELAY` in ms; 0 if it has none. */
export function delayOf({ properties }: JmsMessage): number {
  const value = properties.get(DELAY_PROPERTY);
  const ms = value === undefined ? 0 : Number(valueText(value));
  return ms > 0 ? Math.ceil(ms) : 0;
}

/** A delayed message counts as sent when it is due, so the delay uses up none of its time to live. */
function timesAfterDelay(message: JmsMessage) {
  const { timestamp, expiration, ttl = 0 } = message;
  const shift = expiration > 0 && timestamp > 0 ? delayOf(message) : 0;
  return { timestamp: timestamp + shift, expiration: expiration + shift, ttl: ttl > 0 ? ttl + shift : 0 };
}

function writeVerbatim(writer: AmqpWriter, { body, properties }: Verbatim): void {
  const map = writer.descriptor(DESCRIPTOR.footer).open();
  writer.symbol(VERBATIM_KEYS.body).binary(body).symbol(VERBATIM_KEYS.properties).binary(properties);
  writer.closeMap(map, 2);
}

const timeOf = (ms: number): number | null => (ms > 0 ? Math.min(ms, Number.MAX_SAFE_INTEGER) : null);

function writeAnnotations(
  writer: AmqpWriter,
  { type, replyTo, properties, pairs, originalDestination: origin }: JmsMessage,
  to: Destination,
): void {
  const delay = properties.get(DELAY_PROPERTY);
  const map = writer.descriptor(DESCRIPTOR.messageAnnotations).open();
  writer.symbol('x-opt-jms-msg-type').byte(JMS_TYPES.indexOf(type));
  writer.symbol('x-opt-jms-dest').byte(DESTINATION_KINDS.indexOf(to.kind));
  if (replyTo) writer.symbol('x-opt-jms-reply-to').byte(DESTINATION_KINDS.indexOf(replyTo.kind));
  if (delay) writer.symbol('x-opt-delivery-delay').value(delay);
  if (origin) writer.symbol(ORIGIN_ANNOTATION).string(writtenText(origin));
  if (pairs)
    writer.symbol(PAIRS_ANNOTATION).value(pairsOf(pairs.filter(({ name }) => name !== DELAY_PROPERTY)));
  writer.closeMap(map, 2 + [replyTo, delay, origin, pairs].filter(Boolean).length);
}

function writeBody(writer: AmqpWriter, { type, body }: JmsMessage): void {
  if (!Buffer.isBuffer(body)) {
    if (body !== null || type === 'TextMessage')
      writer
        .descriptor(type === 'StreamMessage' ? DESCRIPTOR.amqpSequence : DESCRIPTOR.amqpValue)
        .value(body);
  } else if (type === 'TextMessage')
    writer.descriptor(DESCRIPTOR.amqpValue).u8(STRING_32).u32(body.length).raw(body);
  else writer.descriptor(DESCRIPTOR.data).binary(body);
}

function replyText(replyTo: WrittenAddress, naming: Naming, storedNaming: Naming): string {
  const text = writtenText(replyTo);
  const topic = replyTo.kind === 'topic' ? parseAddress(text, null, 'send', naming) : null;
  return topic === null || 'why' in topic ? text : addressText(topic.address, storedNaming);
}

/** The reverse of `jmsIdOf`, so that an AMQP client recognises its own ID in a reply. */
function amqpIdOf(id: string | null): AmqpValue {
  const [, type, text = ''] = /^ID:AMQP_([A-Z_]+):(.*)$/s.exec(id ?? '') ?? [];
  if (type === 'NO_PREFIX' || type === 'STRING') return text;
  if (type === 'ULONG' && /^\d{1,20}$/.test(text) && BigInt(text) < 2n ** 64n)
    return amqp.ulong(BigInt(text));
  if (type === 'BINARY' && /^[\dA-F]*$/.test(text) && text.length % 2 === 0)
    return amqp.binary(Buffer.from(text, 'hex'));
  const isUuid = type === 'UUID' && /^[\da-f]{8}(?:-[\da-f]{4}){4}[\da-f]{8}$/.test(text);
  return isUuid ? { type: 'uuid', value: Buffer.from(text.replaceAll('-', ''), 'hex') } : id;
}
