/**
 * Stores a message as AMQP 1.0 sections, with its original properties in the footer, and makes a delivery of a stored message
 * of any protocol. Source: docs/clients/rabbitmq.md.
 */
import {
  escapeName,
  prefixIn,
  QUEUES,
  WireError,
  writtenExchange,
  writtenName,
  type Publication,
} from '../../base/index.ts';
import {
  amqp,
  amqpIdText,
  AmqpMessage,
  amqpNumber,
  amqpText,
  amqpTypeOf,
  AmqpWriter,
  DESCRIPTOR,
  NO_SECTION,
  unlessMalformed,
  valueJson,
  type AmqpValue,
} from '../amqp/index.ts';
import {
  deathsOf,
  decodeMessageProperties,
  publicationOf,
  type Death,
  type GeneratedHeaders,
  type Message,
} from '../broker/index.ts';
import { addressText, bodyOf, toAmqp, userIdIn, type Naming } from '../translation/index.ts';
import { secondsOf, tableOf, withEntries, type Table } from './fields.ts';
import { Properties } from './properties.ts';

export const DIRECT_REPLY_TO = 'amq.rabbitmq.reply-to';

const VERBATIM = 'x-opt-amqp091-properties';
const [PERSISTENT, TRANSIENT] = [2, 1] as const;
const [UINT_MAX, TIME_MAX] = [0xffff_ffff, 8.64e15] as const;
/** RabbitMQ's limit: ten years. */
const TTL_MAX = 315_360_000_000;
const ALL = { count: Infinity, bytes: Infinity } as const;
const NO_SECTIONS = new AmqpMessage(Buffer.alloc(0));
const NO_BYTES = Buffer.alloc(0);

/** Shared, so that small messages take one block of memory. */
const shared = new AmqpWriter(16 * 1024);

/** Returns its expiration in ms, which is at least 1; 0 if it has none, and null if it is invalid. */
export function ttlOf({ values: { expiration } }: Properties): number | null {
  if (expiration === undefined) return 0;
  return /^\+?\d+$/.test(expiration) && Number(expiration) <= TTL_MAX
    ? Math.max(Number(expiration), 1)
    : null;
}

/** Returns the address of the private topic or queue that a routing key for replies stands for; null for another key. */
export function replyAddressOf(key: string): string | null {
  if (!key.startsWith(DIRECT_REPLY_TO)) return null;
  const [, isQueue, id] = /^\.(q?)([\da-f]{32})$/.exec(key.slice(DIRECT_REPLY_TO.length)) ?? [];
  return id === undefined ? null : `${isQueue === '' ? '$temp' : `${QUEUES}temp`}/${id}`;
}

/** The reverse, and also for the queues of this virtual host. Null: its clients can't name the address. */
function replyKeyOf(address: string, prefix: string): string | null {
  const [, queue, id] = /^\$(queue\/)?temp\/([\da-f]{32})$/.exec(address) ?? [];
  if (id !== undefined) return `${DIRECT_REPLY_TO}.${queue === undefined ? '' : 'q'}${id}`;
  const key = writtenName(address.slice(QUEUES.length));
  return address === QUEUES + prefix + escapeName(key) ? key : null;
}

/** AMQP 1.0 allows only simple values here. */
const flat = (value: AmqpValue): AmqpValue =>
  ['list', 'map', 'array'].includes(amqpTypeOf(value)) ? valueJson(value) : value;

/** A symbol has only ASCII. */
const ascii = (text: string | undefined): string | null => text?.replace(/[^ -~]/g, '?') ?? null;

export type StoringTerms = Readonly<{ prefix: string; naming: Naming; wallTime: number }>;

/** Its expiration must be valid. */
export function storedSections(
  properties: Properties,
  body: Buffer,
  { prefix, naming, wallTime }: StoringTerms,
): Buffer {
  const { values, headers, bytes } = properties;
  const { userId, replyTo, timestamp } = values;
  const ttl = ttlOf(properties) ?? 0;
  const size = body.length + 2 * bytes.length;
  const writer = size < 4096 ? shared : new AmqpWriter(size + 1024);
  const header = writer.descriptor(DESCRIPTOR.header).open();
  writer.boolean(values.deliveryMode === PERSISTENT).ubyte(values.priority ?? 0);
  writer.uint(ttl > 0 && ttl <= UINT_MAX ? ttl : null).closeList(header, 3);
  const list = writer.descriptor(DESCRIPTOR.properties).open();
  writer.string(values.messageId ?? null).binary(userId === undefined ? null : Buffer.from(userId));
  writer.null().string(values.type ?? null);
  writer.string(
    replyTo ? addressText(replyAddressOf(replyTo) ?? QUEUES + prefix + escapeName(replyTo), naming) : null,
  );
  writer
    .string(values.correlationId ?? null)
    .symbol(ascii(values.contentType))
    .symbol(ascii(values.contentEncoding));
  writer.timestamp(ttl > UINT_MAX ? wallTime + ttl : null);
  writer.timestamp(timestamp === undefined ? null : Math.min(1000 * timestamp, TIME_MAX)).closeList(list, 10);
  if (headers.size > 0) {
    const map = writer.descriptor(DESCRIPTOR.applicationProperties).open();
    for (const [name, value] of headers) writer.string(name).value(flat(value));
    writer.closeMap(map, headers.size);
  }
  const footer = writer.descriptor(DESCRIPTOR.data).binary(body).descriptor(DESCRIPTOR.footer).open();
  return writer.symbol(VERBATIM).binary(bytes).closeMap(footer, 1).take();
}

export type DeliveryTerms = Readonly<{
  queue: string;
  /** For `x-delivery-count`; 0: the header is not sent. */
  failures: number;
  /** Pair time. */
  now: number;
  naming: Naming;
  headers: GeneratedHeaders;
}>;

/** `exchange` and `key`: as the client knows them. */
export type DeliveredContent = Publication & Readonly<{ properties: Uint8Array; body: Uint8Array }>;

/** Never throws. */
export function deliveredContent(message: Message, terms: DeliveryTerms): DeliveredContent {
  const bytes =
    message.header === undefined
      ? Buffer.concat(toAmqp(message, { ...terms, deliveryCount: 0, annotations: null }))
      : message.payload;
  const sections = unlessMalformed(() => new AmqpMessage(bytes));
  const { payload: body, ...kind } = sections
    ? bodyOf(sections)
    : { payload: message.payload, isText: false, contentType: null };
  const sent =
    (sections && verbatimIn(sections)) ?? translated(message, sections ?? NO_SECTIONS, kind, terms);
  const { exchange, key } = publicationOf(message, terms.queue);
  return {
    exchange: writtenExchange(exchange),
    key,
    properties: withHistory(sent, deathsOf(message), terms),
    body,
  };
}

/** A client of AMQP 1.0 can write any footer. So it must be well-formed, and name no other user than the message does. */
function verbatimIn(sections: AmqpMessage): Properties | undefined {
  if (sections.footerAt === NO_SECTION) return undefined;
  const reader = sections.reader(sections.footerAt, sections.bytes.length);
  const bytes = unlessMalformed(() => {
    reader.openMap();
    return reader.left > 0 && reader.skipIfText(VERBATIM) ? reader.binary() : null;
  });
  try {
    const properties = bytes ? new Properties(bytes) : undefined;
    const userId = properties?.values.userId;
    return userId === undefined || userId === userIdIn(sections.properties()) ? properties : undefined;
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

/** A text that is too long for a property is left out, because a part of an ID would be another ID. */
const short = (text: string | null): string | null =>
  text !== null && Buffer.byteLength(text) <= 255 ? text : null;

function translated(
  message: Message,
  sections: AmqpMessage,
  body: Readonly<{ isText: boolean; contentType: string | null }>,
  { queue, now }: DeliveryTerms,
): Properties {
  const sent = sections.properties();
  const { responseTopic } = decodeMessageProperties(message.properties, ALL);
  const headers = [...sections.applicationProperties()].filter(([name]) => short(name) !== null);
  const createdAt = amqpNumber(sent.creationTime);
  const bytes = Properties.NONE.with({
    contentType: short(body.contentType ?? amqpText(sent.contentType) ?? (body.isText ? 'text/plain' : null)),
    contentEncoding: short(amqpText(sent.contentEncoding)),
    headers: headers.length === 0 ? null : tableOf(headers.map(([name, value]) => [name, flat(value)])),
    deliveryMode: (message.header?.isDurable ?? true) ? PERSISTENT : TRANSIENT,
    priority: message.priority,
    correlationId: short(amqpIdText(sent.correlationId)),
    replyTo: short(responseTopic && replyKeyOf(responseTopic, prefixIn(queue))),
    expiration:
      message.expiresAt === null
        ? null
        : String(Math.min(Math.max(Math.ceil(message.expiresAt - now), 0), TTL_MAX)),
    messageId: short(amqpIdText(sent.messageId)),
    timestamp: createdAt === null ? null : secondsOf(createdAt),
    type: short(amqpText(sent.subject)),
    userId: short(userIdIn(sent)),
  });
  return new Properties(bytes);
}

/** Adds the headers that RabbitMQ adds. A dead letter loses its expiration. */
function withHistory(
  sent: Properties,
  deaths: readonly Death[],
  { failures, headers }: DeliveryTerms,
): Uint8Array {
  const [last] = deaths;
  if (last === undefined && failures === 0) return sent.bytes;
  const added = new Map<string, AmqpValue>(failures === 0 ? [] : [['x-delivery-count', amqp.long(failures)]]);
  const { expiration } = sent.values;
  const entryOf = (death: Death): Table =>
    new Map<string, AmqpValue>([
      ['count', amqp.long(death.count)],
      ['exchange', writtenExchange(death.exchange)],
      ...(death.isFirst && expiration !== undefined ? [['original-expiration', expiration] as const] : []),
      ['queue', writtenName(death.queue)],
      ['reason', death.reason],
      ['routing-keys', amqp.list([death.key])],
      ['time', amqp.timestamp(Math.round(headers.toWall(death.at)))],
    ]);
  if (last !== undefined) {
    added.set('x-death', amqp.list(deaths.map((death) => amqp.map([...entryOf(death)]))));
    const ends = { first: deaths.find(({ isFirst }) => isFirst) ?? last, last };
    for (const [end, death] of Object.entries(ends))
      for (const name of ['exchange', 'queue', 'reason'])
        added.set(`x-${end}-death-${name}`, entryOf(death).get(name) ?? null);
  }
  const table = withEntries(sent.values.headers ?? NO_BYTES, added);
  return sent.with(last === undefined ? { headers: table } : { headers: table, expiration: null });
}
