/** Reads a stored message of any protocol as a JMS message, for OpenWire and STOMP. Source: docs/clients/amqp.md. */
import { isUtf8 } from '../../base/index.ts';
import {
  AmqpMessage,
  amqpNumber,
  amqpText,
  amqpTypeOf,
  decodeAmqpValue,
  DESCRIPTOR,
  NO_SECTION,
  unlessMalformed,
  type AmqpValue,
} from '../amqp/index.ts';
import { decodeMessageProperties, jmsIdOf, type Message } from '../broker/index.ts';
import { splitAddress, writtenAddress } from './addresses.ts';
import { originIn, VERBATIM_KEYS, type JmsMessage } from './from-jms.ts';
import { markedType, typeOfBody, type JmsType } from './jms-view.ts';
import { DUPLICATE_ID_PROPERTY, markOf } from './received-mark.ts';
import {
  annotationOf,
  bufferOf,
  DEAD_LETTER_PROPERTY,
  PAIRS_ANNOTATION,
  toAmqp,
  valueIn,
  type OutgoingTerms,
} from './to-amqp.ts';
import { bodyOf, bodyValueOf } from './to-mqtt.ts';
import { USER_ID, userIdIn } from './user-id.ts';

/** `isFromJms`: a JMS library or this server has chosen its ID, so no other message has the same. `sentExpiration`: also for a dead letter, which does not expire. `mark`: see `received-mark.ts`. */
export type DeliveredJms = JmsMessage &
  Readonly<{ isFromJms: boolean; mark: string; sentExpiration: number; sentContentType?: string | null }>;

/** `isTextual`: for a protocol that has repeated headers, but no maps and lists. These bodies then become JSON. */
type Terms = Pick<OutgoingTerms, 'now' | 'naming' | 'headers'> & Readonly<{ isTextual: boolean }>;

const ALL = { count: Infinity, bytes: Infinity } as const;
const NO_SECTIONS = new AmqpMessage(Buffer.alloc(0));
/** The sender's own expiry time is passed on, unless its clock is behind by more than this. */
const CLOCK_TOLERANCE_MS = 1_000;

/** Never throws. */
export function toJms(message: Message, terms: Terms): DeliveredJms {
  const { header, expiresAt } = message;
  const bytes =
    header === undefined
      ? Buffer.concat(toAmqp(message, { ...terms, deliveryCount: 0, annotations: null }))
      : message.payload;
  const sections = unlessMalformed(() => new AmqpMessage(bytes)) ?? NO_SECTIONS;
  const sent = sections.properties();
  const marked = unlessMalformed(() => markedType(sections));
  const { responseTopic, user } = decodeMessageProperties(message.properties, ALL);
  const added = user.filter(({ name }) => DEAD_LETTER_PROPERTY.test(name));
  const own = sections.applicationProperties();
  const reply = amqpText(sent.replyTo);
  const sentExpiry = amqpNumber(sent.absoluteExpiryTime) ?? 0;
  const expiry = expiresAt === null ? 0 : Math.round(terms.headers.toWall(expiresAt));
  const pairs = terms.isTextual ? pairsIn(sections) : undefined;
  const { type, body, contentType } =
    sections === NO_SECTIONS
      ? { type: 'BytesMessage' as const, body: bufferOf(message.payload), contentType: null }
      : bodyIn(sections, marked, amqpText(sent.contentType), terms.isTextual);
  return {
    type,
    body,
    contentType,
    isFromJms: marked !== undefined,
    mark: markOf(message, sections, own.get(DUPLICATE_ID_PROPERTY)),
    messageId: jmsIdOf(sent.messageId, marked === undefined ? 'ID:AMQP_NO_PREFIX:' : ''),
    correlationId: jmsIdOf(sent.correlationId, ''),
    replyTo:
      responseTopic !== null
        ? writtenAddress(responseTopic, { ...terms.naming, topicPrefix: '' })
        : reply === null
          ? null
          : splitAddress(reply),
    jmsType: amqpText(sent.subject),
    timestamp: amqpNumber(sent.creationTime) ?? 0,
    expiration: expiry > 0 && sentExpiry > expiry - CLOCK_TOLERANCE_MS ? sentExpiry : expiry,
    sentExpiration: Number.isSafeInteger(sentExpiry) ? sentExpiry : 0,
    sentContentType: amqpText(sent.contentType),
    priority: message.priority,
    isPersistent: header?.isDurable ?? message.qos > 0,
    groupId: message.groupId,
    groupSequence: (amqpNumber(sent.groupSequence) ?? 0) | 0,
    userId: userIdIn(sent) ?? amqpText(own.get(USER_ID)),
    properties:
      added.length === 0 ? own : new Map([...own, ...added.map(({ name, value }) => [name, value] as const)]),
    pairs: pairs && [...added, ...pairs],
    originalDestination: originIn(sections),
    verbatim: verbatimIn(sections),
  };
}

function verbatimIn({ bytes, footerAt }: AmqpMessage): JmsMessage['verbatim'] {
  if (footerAt === NO_SECTION) return undefined;
  const binary = (key: string): Buffer | null => {
    const value = valueIn(bytes.subarray(footerAt), key);
    return typeof value === 'object' && value?.type === 'binary' ? value.value : null;
  };
  return { body: binary(VERBATIM_KEYS.body), properties: binary(VERBATIM_KEYS.properties) };
}

function bodyIn(
  sections: AmqpMessage,
  marked: JmsType | undefined,
  contentType: string | null,
  isTextual: boolean,
): Pick<JmsMessage, 'type' | 'body' | 'contentType'> {
  const { bodyKind } = sections;
  if (bodyKind === null) return { type: marked ?? 'Message', body: null, contentType };
  const found = unlessMalformed(() => typeOfBody(sections, contentType));
  const isData = bodyKind === DESCRIPTOR.data;
  if (!isData && found === 'ObjectMessage' && !isTextual) {
    const body = unlessMalformed(() => bodyValueOf(sections)) ?? null;
    const shape = amqpTypeOf(body);
    if (shape === 'map' || shape === 'list')
      return { type: shape === 'map' ? 'MapMessage' : 'StreamMessage', body, contentType };
  }
  const flat = bodyOf(sections);
  const body = bufferOf(flat.payload);
  // An amqp-value of null.
  if (!isData && found === 'TextMessage' && !flat.isText && body.length === 0)
    return { type: marked ?? found, body: null, contentType };
  const wanted = isData ? (marked ?? found) : undefined;
  const isText = flat.isText || (wanted === 'TextMessage' && isUtf8(body));
  return {
    type: isText ? 'TextMessage' : wanted === 'ObjectMessage' ? wanted : 'BytesMessage',
    body,
    contentType: flat.contentType ?? contentType,
  };
}

const itemsOf = (value: AmqpValue | undefined): readonly AmqpValue[] =>
  typeof value === 'object' && value?.type === 'list' ? value.value : [];

function pairsIn(sections: AmqpMessage): JmsMessage['pairs'] {
  const bytes = annotationOf(sections, PAIRS_ANNOTATION);
  return (
    bytes &&
    itemsOf(unlessMalformed(() => decodeAmqpValue(bytes)))
      .map(itemsOf)
      .map(([name, value]) => ({ name: amqpText(name) ?? '', value: amqpText(value) ?? '' }))
  );
}
