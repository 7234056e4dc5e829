/**
 * Reads what the broker must know about a message from an AMQP client. The body and most other values stay encoded.
 * Source: AMQP 1.0 §3.2; docs/clients/amqp.md.
 */
import { LIMITS } from '../../base/index.ts';
import {
  AmqpMessage,
  amqpNumber,
  AmqpViolation,
  CONDITION,
  NO_SECTION,
  overAmqpLimit,
  type AmqpReader,
  valueText,
} from '../amqp/index.ts';
import {
  DEFAULT_PRIORITY,
  encodeMessageProperties,
  NO_PROPERTIES,
  type MessageContent,
  type MessageHeader,
} from '../broker/index.ts';
import { DESTINATION_KINDS, parseAddress, type DestinationKind, type Naming } from './addresses.ts';
import { DUPLICATE_ID_PROPERTY, duplicateIdIn, MARK_ANNOTATION } from './received-mark.ts';
import { DEAD_LETTER_ANNOTATION } from './to-amqp.ts';
import { stampSections, USER_ID, userIdIn, type UserIdRule } from './user-id.ts';

export type IncomingMessage = Readonly<{
  /** For an anonymous link: the message's own address, and the hint for `parseAddress`. Read only if `needsTo`. */
  to: string | null;
  toKind: DestinationKind | null;
  /** The value of `_AMQ_DUPL_ID`. */
  explicitId: string | null;
  /** The message-id of a JMS library, which is new in each send. */
  jmsId: string | null;
  /** The value of `MARK_ANNOTATION`. */
  mark: string | null;
  /** It has a dead letter's annotation or property. */
  wasDeadLetter: boolean;
  /** The rest is for `contentAt`. The payload is a view of the bytes that were read. */
  payload: Uint8Array;
  properties: Uint8Array;
  expiresAt: number | null;
  header: MessageHeader;
}>;

export type IncomingTerms = Readonly<{
  naming: Naming;
  needsTo: boolean;
  /** True if the sender is a JMS library, which gives each send its own message-id and creation-time. */
  setsJmsHeaders: boolean;
  /** True if it is from a broker that may not have reduced the ttl. An earlier absolute-expiry-time then applies. */
  hasWaited?: boolean;
  /** Absent or null: the sender chooses its JMSXUserID. */
  userIdRule?: UserIdRule | null;
  /** Converts a client's absolute time to pair time. */
  clock: Readonly<{ fromWall(at: number): number }>;
}>;

/** The latest time that a `Date` can show. */
const TIME_MAX = 8.64e15;

/**
 * Returns the message, or the reason for rejecting it: `instanceof AmqpViolation`. Never throws. `bytes`: the whole
 * payload of a delivery. `now`: pair time.
 */
export function readAmqpMessage(
  bytes: Buffer,
  now: number,
  terms: IncomingTerms,
): IncomingMessage | AmqpViolation {
  try {
    const message = new AmqpMessage(bytes);
    return incomingOf(message, new SentFields(message, terms), now, terms);
  } catch (error) {
    if (error instanceof AmqpViolation) return error;
    throw error;
  }
}

/** `address`: from `parseAddress`. `qos`: 0 only for a message to a topic that is settled and not durable. */
export const contentAt = (
  { payload, properties, expiresAt, header }: IncomingMessage,
  address: string,
  qos: 0 | 1,
  arrivedAt?: number,
): MessageContent => ({ address, payload, qos, isRetained: false, properties, expiresAt, arrivedAt, header });

/** Replaces the delivery delay of a message that has spent some or all of it at another broker. */
export function withDelay(content: MessageContent, now: number, delayMs: number): MessageContent {
  const { header } = content;
  const deliverAt = delayMs > 0 ? timeOf(now + delayMs) : null;
  return header === undefined || header.deliverAt === deliverAt
    ? content
    : { ...content, header: { ...header, deliverAt } };
}

function incomingOf(
  message: AmqpMessage,
  sent: SentFields,
  now: number,
  { naming, clock, hasWaited = false, userIdRule = null }: IncomingTerms,
): IncomingMessage {
  const { isDurable, priority, groupId, messageId, explicitId } = sent;
  checkLength('group-id', groupId);
  checkLength(DUPLICATE_ID_PROPERTY, explicitId);
  const isJmsId = messageId?.startsWith('ID:') === true && messageId.length <= LIMITS.messageIdLength;
  // Some libraries send 0 for "never". In Qpid JMS, a time to live of Long.MAX_VALUE overflows to a negative time.
  const isAbsolute = sent.expiryTime > 0 && (sent.ttl === 0 || hasWaited);
  const absolute = isAbsolute ? timeOf(clock.fromWall(sent.expiryTime)) : null;
  const expiresAt = sent.ttl > 0 ? Math.min(now + sent.ttl, absolute ?? Infinity) : absolute;
  const payload = message.bytes.subarray(message.passedStart);
  return {
    to: sent.to,
    toKind: sent.toKind,
    explicitId,
    jmsId: isJmsId ? messageId : null,
    mark: sent.mark,
    wasDeadLetter: sent.wasDeadLetter,
    payload: userIdRule === null ? payload : stampSections(payload, sent.userId, userIdRule),
    properties: replyPropertiesOf(sent, naming),
    expiresAt,
    header: { format: 'amqp', isDurable, priority, deliverAt: deliverAtOf(sent, now, clock), groupId },
  };
}

const timeOf = (ms: number): number => Math.min(Math.max(Math.ceil(ms), 0), TIME_MAX);

function checkLength(name: string, id: string | null): void {
  if (id === null || id.length <= LIMITS.messageIdLength) return;
  const what = `sent a message whose ${name} has ${id.length} characters`;
  throw overAmqpLimit(
    CONDITION.invalidField,
    what,
    `the limit is ${LIMITS.messageIdLength}`,
    'Use a shorter ID',
  );
}

/** Qpid JMS adds the delay to its own clock, which may differ from pair time, and sends that clock as creation-time. */
function deliverAtOf(
  { isJms, creationTime, deliveryTime, delay }: SentFields,
  now: number,
  clock: IncomingTerms['clock'],
): number | null {
  let wait = delay;
  if (deliveryTime > 0)
    wait = isJms && creationTime > 0 ? deliveryTime - creationTime : clock.fromWall(deliveryTime) - now;
  return wait > 0 ? timeOf(now + wait) : null;
}

/**
 * Resolves reply-to now, because MQTT consumers, forwards and salvage don't know the sender's naming. Like a response
 * topic of MQTT, it gets no prefix of the listener.
 */
function replyPropertiesOf({ replyTo, replyKind }: SentFields, naming: Naming): Uint8Array {
  const reply =
    replyTo === null ? null : parseAddress(replyTo, replyKind, 'send', { ...naming, topicPrefix: '' });
  if (reply === null || 'why' in reply) return NO_PROPERTIES;
  const responseTopic = reply.address;
  return encodeMessageProperties({
    isText: false,
    contentType: null,
    responseTopic,
    correlationData: null,
    user: [],
  });
}

/** The fields as the client has sent them. A time that is absent is 0. */
class SentFields {
  isDurable = false;
  priority = DEFAULT_PRIORITY;
  ttl = 0;
  isJms = false;
  wasDeadLetter = false;
  toKind: DestinationKind | null = null;
  replyKind: DestinationKind | null = null;
  deliveryTime = 0;
  delay = 0;
  /** Read only from a JMS library, because other clients reuse their IDs. */
  messageId: string | null = null;
  to: string | null = null;
  replyTo: string | null = null;
  expiryTime = 0;
  creationTime = 0;
  groupId: string | null = null;
  explicitId: string | null = null;
  mark: string | null = null;
  readonly userId = { field: null as string | null, hasProperty: false };

  constructor(message: AmqpMessage, { needsTo, setsJmsHeaders }: IncomingTerms) {
    const { headerAt, annotationsAt, propertiesAt, applicationPropertiesAt, bodyStart } = message;
    if (headerAt !== NO_SECTION) this.#readHeader(message.reader(headerAt, bodyStart));
    if (annotationsAt !== NO_SECTION) this.#readAnnotations(message.reader(annotationsAt, bodyStart));
    this.isJms &&= setsJmsHeaders;
    if (propertiesAt !== NO_SECTION) this.#readProperties(message.reader(propertiesAt, bodyStart), needsTo);
    if (applicationPropertiesAt !== NO_SECTION)
      this.#readApplicationProperties(message.reader(applicationPropertiesAt, bodyStart));
  }

  #readHeader(reader: AmqpReader): void {
    reader.openList();
    this.isDurable = reader.boolean() ?? false;
    this.priority = Math.min(reader.uint() ?? DEFAULT_PRIORITY, 0xff);
    this.ttl = reader.uint() ?? 0;
  }

  #readAnnotations(reader: AmqpReader): void {
    for (reader.openMap(); reader.left > 0;) {
      if (reader.skipIfText('x-opt-jms-dest')) this.toKind = kindFrom(reader);
      else if (reader.skipIfText('x-opt-jms-msg-type')) {
        this.isJms = true;
        reader.skip();
      } else if (reader.skipIfText(DEAD_LETTER_ANNOTATION)) {
        this.wasDeadLetter = true;
        reader.skip();
      } else if (reader.skipIfText(MARK_ANNOTATION)) this.mark = valueText(reader.value());
      else if (reader.skipIfText('x-opt-jms-reply-to')) this.replyKind = kindFrom(reader);
      else if (reader.skipIfText('x-opt-delivery-time'))
        this.deliveryTime = millisecondsFrom(reader, 'x-opt-delivery-time');
      else if (reader.skipIfText('x-opt-delivery-delay'))
        this.delay = millisecondsFrom(reader, 'x-opt-delivery-delay');
      else skipEntry(reader);
    }
  }

  #readProperties(reader: AmqpReader, needsTo: boolean): void {
    reader.openList();
    if (this.isJms && reader.peek() === 'string') this.messageId = reader.text();
    else reader.skipField();
    const userId = reader.field();
    if (userId !== null) this.userId.field = userIdIn({ userId }) ?? '';
    if (needsTo) this.to = reader.text();
    else reader.skipField();
    skipFields(reader, 1);
    this.replyTo = reader.text();
    skipFields(reader, 3);
    this.expiryTime = reader.number() ?? 0;
    this.creationTime = reader.number() ?? 0;
    const groupId = reader.text();
    this.groupId = groupId === '' ? null : groupId;
  }

  #readApplicationProperties(reader: AmqpReader): void {
    for (reader.openMap(); reader.left > 0;) {
      if (reader.skipIfText(DUPLICATE_ID_PROPERTY)) this.explicitId = duplicateIdIn(reader.value());
      else if (reader.skipIfText(USER_ID)) {
        this.userId.hasProperty = true;
        reader.skip();
      } else if (reader.skipIfText('dead-letter-queue')) {
        this.wasDeadLetter = true;
        reader.skip();
      } else skipEntry(reader);
    }
  }
}

const kindFrom = (reader: AmqpReader): DestinationKind | null =>
  DESTINATION_KINDS[amqpNumber(reader.value()) ?? -1] ?? null;

/** A number often comes from a configuration file as text. Other text is refused, because it would not delay the message. */
function millisecondsFrom(reader: AmqpReader, name: string): number {
  const value = reader.value();
  if (typeof value !== 'string') return amqpNumber(value) ?? 0;
  if (!Number.isNaN(Number(value))) return Number(value);
  const what = `sent a message whose ${name} is text`;
  throw overAmqpLimit(CONDITION.invalidField, what, 'it must be a number', 'Use milliseconds');
}

function skipEntry(reader: AmqpReader): void {
  reader.skip();
  reader.skip();
}

function skipFields(reader: AmqpReader, count: number): void {
  for (let n = 0; n < count; n += 1) reader.skipField();
}
