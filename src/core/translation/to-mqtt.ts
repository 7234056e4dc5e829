/**
 * Translates a stored AMQP message into the payload and properties of MQTT. Forwards, triggers and operators get the
 * same form. Source: docs/clients/amqp.md.
 */
import { isUtf8 } from '../../base/index.ts';
import {
  amqp,
  amqpIdText,
  AmqpMessage,
  amqpText,
  DESCRIPTOR,
  unlessMalformed,
  type AmqpProperties,
  type AmqpValue,
  valueJson,
  valueText,
} from '../amqp/index.ts';
import {
  decodeMessageProperties,
  DEFAULT_PRIORITY,
  encodeMessageProperties,
  type MessageContent,
  type MessageHeader,
  type NamedProperties,
} from '../broker/index.ts';
import { FIELD_BYTES_MAX, mqttText } from './mqtt-text.ts';
import { bufferOf, HOPS_PROPERTY } from './to-amqp.ts';
import { userIdIn } from './user-id.ts';

/** `contentType`: null if the sender's applies. */
type Body = Readonly<{ payload: Uint8Array; isText: boolean; contentType: string | null }>;

/** For a body that stays in AMQP's encoding, because it is malformed or too large for JSON. */
const ENCODED_TYPE = 'application/vnd.lockstep.amqp';
/** Limits the time for a translation, and keeps its result far below MQTT's longest packet. */
const JSON_SOURCE_BYTES_MAX = 4 * 1024 ** 2;

const EMPTY_BODY: Body = { payload: new Uint8Array(0), isText: false, contentType: null };
const ALL = { count: Infinity, bytes: Infinity } as const;

/** Returns the content as an MQTT client would have sent it. MQTT content is returned as it is. Never throws. */
export function toMqtt(content: MessageContent): MessageContent {
  const { address, qos, isRetained, expiresAt, arrivedAt, header } = content;
  if (header === undefined) return content;
  const message = unlessMalformed(() => new AmqpMessage(content.payload));
  const { payload, isText, contentType } = message === undefined ? encoded(content.payload) : bodyOf(message);
  const sent = message?.properties() ?? {};
  const { responseTopic, user: added } = decodeMessageProperties(content.properties, ALL);
  const type = contentType ?? amqpText(sent.contentType);
  // MQTT responders return the correlation data, and JMS requesters without a correlation-id expect their message-id.
  const correlationId = sent.correlationId ?? (responseTopic === null ? null : sent.messageId);
  const properties = encodeMessageProperties({
    isText,
    contentType: type === null ? null : mqttText(type),
    responseTopic,
    correlationData: correlationDataOf(correlationId),
    user: userPropertiesOf(message?.applicationProperties() ?? new Map(), sent, header, added),
  });
  return { address, payload, qos, isRetained, properties, expiresAt, arrivedAt };
}

/** Returns the body as `toMqtt` shows it, and translates nothing else. */
export function shownBodyOf({ header, payload }: MessageContent): Pick<Body, 'payload' | 'contentType'> {
  const message = header === undefined ? undefined : unlessMalformed(() => new AmqpMessage(payload));
  return message === undefined ? { payload, contentType: null } : bodyOf(message);
}

/** Returns true if that body has this text. */
export function bodyIncludes(content: MessageContent, text: Buffer): boolean {
  const body = shownBodyOf(content);
  // JSON escapes some characters.
  const isJson = body.contentType === 'application/json';
  return (
    bufferOf(body.payload).includes(text) ||
    (isJson && bufferOf(body.payload).includes(JSON.stringify(text.toString()).slice(1, -1)))
  );
}

function correlationDataOf(id: AmqpValue | undefined): Uint8Array | null {
  const isBinary = typeof id === 'object' && id?.type === 'binary';
  const text = isBinary ? null : amqpIdText(id);
  const data = isBinary ? id.value : text === null ? null : Buffer.from(text);
  return data !== null && data.length <= FIELD_BYTES_MAX ? data : null;
}

/** The application's properties come first. `added`: by the broker; they replace those of the same names. */
function userPropertiesOf(
  application: ReadonlyMap<string, AmqpValue>,
  sent: AmqpProperties,
  { priority, groupId }: MessageHeader,
  added: NamedProperties['user'],
): NamedProperties['user'] {
  const all = new Map(application);
  const standard = {
    'message-id': amqpIdText(sent.messageId),
    'content-encoding': amqpText(sent.contentEncoding),
    JMSType: amqpText(sent.subject),
    JMSPriority: priority === DEFAULT_PRIORITY ? null : String(priority),
    JMSXGroupID: groupId,
    JMSXUserID: userIdIn(sent),
  };
  for (const [name, value] of Object.entries(standard))
    if (value !== null && !all.has(name)) all.set(name, value);
  for (const { name, value } of added) if (name !== HOPS_PROPERTY) all.set(name, value);
  const user: NamedProperties['user'] = [];
  for (const [name, value] of all)
    if (value !== null) user.push({ name: mqttText(name), value: mqttText(valueText(value)) });
  return user;
}

const encoded = (payload: Uint8Array): Body => ({ payload, isText: false, contentType: ENCODED_TYPE });

export function bodyOf(message: AmqpMessage): Body {
  const { bytes, bodyKind, bodyStart, bodyEnd } = message;
  if (bodyKind === null) return EMPTY_BODY;
  const body = unlessMalformed(() => (bodyKind === DESCRIPTOR.data ? dataOf(message) : valueOf(message)));
  return body ?? encoded(bytes.subarray(bodyStart, bodyEnd));
}

function dataOf(message: AmqpMessage): Body {
  const reader = message.reader(message.bodyStart, message.bodyEnd);
  const parts: Uint8Array[] = [];
  while (reader.left > 0) {
    reader.descriptor();
    parts.push(reader.binary() ?? EMPTY_BODY.payload);
  }
  const [only] = parts;
  return { ...EMPTY_BODY, payload: parts.length === 1 && only !== undefined ? only : Buffer.concat(parts) };
}

/** For amqp-value and amqp-sequence. Returns null if the body is too large for JSON. */
function valueOf(message: AmqpMessage): Body | null {
  const { bytes, bodyKind, bodyStart, bodyEnd } = message;
  const reader = message.reader(bodyStart, bodyEnd);
  reader.descriptor();
  const type = bodyKind === DESCRIPTOR.amqpValue ? reader.peek() : 'list';
  if (type === 'null') return EMPTY_BODY;
  if (type === 'binary' || type === 'string' || type === 'symbol') {
    // After the format code, the size has one byte or four.
    const payload = bytes.subarray(reader.at + (((bytes[reader.at] ?? 0) & 0x10) === 0 ? 2 : 5), bodyEnd);
    return { payload, isText: type !== 'binary' && isUtf8(payload), contentType: null };
  }
  if (bodyEnd - bodyStart > JSON_SOURCE_BYTES_MAX) return null;
  const value = bodyValueOf(message);
  return { payload: Buffer.from(valueJson(value)), isText: true, contentType: 'application/json' };
}

/** Decodes an amqp-value, or all amqp-sequences as one list. Throws `AmqpViolation`. */
export function bodyValueOf(message: AmqpMessage): AmqpValue {
  const reader = message.reader(message.bodyStart, message.bodyEnd);
  const values: AmqpValue[] = [];
  while (reader.left > 0) {
    reader.descriptor();
    values.push(reader.value());
  }
  return message.bodyKind === DESCRIPTOR.amqpValue ? (values[0] ?? null) : amqp.list(values.flatMap(itemsOf));
}

const itemsOf = (value: AmqpValue): readonly AmqpValue[] =>
  typeof value === 'object' && value?.type === 'list' ? value.value : [value];
