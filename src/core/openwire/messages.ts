/** Converts between OpenWire's messages and those of JMS. A serialised object stays bytes. Source: docs/clients/openwire.md. */
import { unzipSync } from 'node:zlib';
import { errorCode } from '../../base/index.ts';
import { amqp, type AmqpValue } from '../amqp/index.ts';
import {
  isMark,
  NO_ID_MARK,
  type DeliveredJms,
  type JmsMessage,
  type WrittenAddress,
} from '../translation/index.ts';
import type { MessageDraft, MessageId, OpenWireMessage } from './commands.ts';
import { DataReader, DataWriter, type Pieces } from './data-stream.ts';
import { malformed, overLimit, unlessInvalid } from './errors.ts';
import { fromJavaText, toJavaText } from './java-text.ts';
import { decodeEntries, decodeStream, encodeEntries, encodeStream } from './primitives.ts';

const CONTENT_TYPES: Partial<Record<JmsMessage['type'], string>> = {
  BytesMessage: 'application/octet-stream',
  ObjectMessage: 'application/x-java-serialized-object',
};
const OWN_ID = /^([!-~]{1,200}):(0|-?[1-9]\d{0,14}):(0|[1-9]\d{0,14}):(0|[1-9]\d{0,14})$/;
const PLAIN_LIST = /^(?:(?:(?:queue|topic):\/\/)?[\w.-]+(?:,(?!$)|$)){2,100}$/;
const NO_BYTES = Buffer.alloc(0);

export type DeliveryId = MessageId & Readonly<{ producerId: NonNullable<MessageId['producerId']> }>;

/** Returns the fields by which ActiveMQ tells messages apart. */
export const idText = ({ producerId: from, sequence }: MessageId): string | null =>
  from && `${from.connection}:${from.session}:${from.value}:${sequence}`;

/** Compares those fields. */
export const isSameMessage = ({ producerId: a, sequence }: MessageId, other: MessageId): boolean =>
  sequence === other.sequence &&
  a?.value === other.producerId?.value &&
  a?.session === other.producerId?.session &&
  a?.connection === other.producerId?.connection;

/** Throws `WireError`. `hasWaited`: it comes from another broker, so its time to live has begun earlier. */
export function fromOpenWire(message: OpenWireMessage, sizeMax: number, hasWaited: boolean): JmsMessage {
  const { kind, messageId: id, timestamp, expiration } = message;
  const content = message.isCompressed ? inflated(message, sizeMax) : message.content;
  const [body, properties] = [bodyOf(kind, content), decodeEntries(message.properties)];
  const verbatim = {
    body: body === content ? null : unlessSame(content, () => contentOf(kind, body)),
    properties: unlessSame(message.properties, () => encodeEntries(properties)),
  };
  return {
    type: kind,
    body,
    contentType: CONTENT_TYPES[kind] ?? null,
    messageId: id && (id.textView?.replace(/^(?!ID:)/, 'ID:') ?? idText(id)),
    correlationId: message.correlationId,
    replyTo: message.replyTo,
    jmsType: message.type,
    timestamp,
    expiration,
    ttl: hasWaited || timestamp <= 0 ? 0 : expiration - timestamp,
    priority: message.priority,
    isPersistent: message.isPersistent,
    groupId: message.groupId,
    groupSequence: message.groupSequence,
    userId: message.userId,
    properties,
    originalDestination: message.originalDestination,
    verbatim: (verbatim.body ?? verbatim.properties) === null ? undefined : verbatim,
  };
}

/**
 * Returns the mark of a message that a program has received from the pair; otherwise null. Earlier releases had only
 * `brokerInTime` for that. Later ones also set `brokerOutTime`, as ActiveMQ does.
 */
export function markIn({
  originalTransactionId: id,
  brokerInTime,
  brokerOutTime,
}: OpenWireMessage): string | null {
  const text = id?.kind === 'LocalTransactionId' ? id.connectionId?.connection : undefined;
  if (text !== undefined && isMark(text)) return text;
  return brokerInTime > 0 && brokerOutTime === 0 ? String(brokerInTime) : null;
}

/** Returns the bytes that were sent, unless a delivery would have the same ones anyway. */
const unlessSame = (sent: Buffer | null, encode: () => Pieces | null): Buffer | null =>
  sent === null || sent.length === 0 || hasBytes(encode() ?? sent, sent) ? null : sent;

const listOf = (pieces: Pieces): readonly Buffer[] => (pieces instanceof Uint8Array ? [pieces] : pieces);

function hasBytes(pieces: Pieces, bytes: Buffer): boolean {
  let at = 0;
  return (
    listOf(pieces).every((piece) => piece.equals(bytes.subarray(at, (at += piece.length)))) &&
    at === bytes.length
  );
}

function bodyOf(type: JmsMessage['type'], content: Buffer | null): JmsMessage['body'] {
  if (type === 'MapMessage') return amqp.map([...decodeEntries(content)]);
  if (type === 'StreamMessage') return amqp.list(decodeStream(content ?? NO_BYTES));
  if (type === 'BytesMessage') return content ?? NO_BYTES;
  if (content === null || content.length === 0 || type === 'Message') return null;
  if (type === 'ObjectMessage') return content;
  const reader = new DataReader(content);
  const size = reader.int();
  return size < 0 ? null : fromJavaText(reader.raw(size));
}

function inflated({ kind, content }: OpenWireMessage, sizeMax: number): Buffer | null {
  if (content === null || content.length === 0) return null;
  const reader = new DataReader(content);
  // Java also compresses the unused part of a BytesMessage's buffer, which can be as large as the rest.
  const size = kind === 'BytesMessage' ? Math.max(reader.int(), 0) : undefined;
  const maxOutputLength = size === undefined ? sizeMax : 2 * sizeMax + 4096;
  try {
    // The client for .NET compresses with gzip, and the others with zlib.
    return unzipSync(reader.raw(reader.left), { maxOutputLength }).subarray(0, size);
  } catch (error) {
    throw errorCode(error) === 'ERR_BUFFER_TOO_LARGE'
      ? overLimit('a compressed message that is too large when inflated', `amqp.messageSizeMax is ${sizeMax}`)
      : malformed("a compressed body that can't be inflated");
  }
}

/**
 * Returns the ID for a delivery. Clients hide a message if they have seen its fields before, and some ignore `textView`.
 * `place`: unique, and ending in two numbers. It gives the fields unless the message has an ID of OpenWire.
 * `mayHaveCopies`: its queue may have others with that ID, so it gets the fields of its place too.
 */
export function deliveryIdOf(
  { messageId, isFromJms }: DeliveredJms,
  place: () => string,
  brokerSequence: number,
  mayHaveCopies = false,
): DeliveryId {
  const own = isFromJms && !mayHaveCopies ? OWN_ID.exec(messageId ?? '') : null;
  const [, connection = '', session, value, sequence] =
    own ?? OWN_ID.exec(place().replace(/:(\d+):(\d+)$/, ':0:$2:$1')) ?? [];
  return {
    kind: 'MessageId',
    textView: own === null ? messageId : null,
    producerId: { kind: 'ProducerId', connection, session: Number(session), value: Number(value) },
    sequence: Number(sequence),
    brokerSequence,
  };
}

type DeliveryTerms = Readonly<{
  id: DeliveryId;
  /** From `deliveredContent`, if the caller has it. */
  content?: Pieces | null;
  destination: WrittenAddress;
  /** Null: where the message itself says that it was sent first. */
  original: WrittenAddress | null;
  redeliveries: number;
  /** The client must not reject it for its count: no program may have had it, as after a takeover, or the queue retries it. */
  mustReachProgram?: boolean;
  isFirstOfGroup?: boolean;
  /** For a dead letter: why a client has given up on it, in that client's words. */
  cause?: AmqpValue;
}>;

/** Never throws. */
export function toOpenWire(message: DeliveredJms, terms: DeliveryTerms): MessageDraft {
  const { id, destination, redeliveries, mustReachProgram = false, isFirstOfGroup = false } = terms;
  const reason = message.properties.get('dead-letter-reason');
  let { properties } = message;
  if (reason !== undefined)
    properties = new Map<string, AmqpValue>([
      ['originalExpiration', amqp.long(message.sentExpiration)],
      ...properties,
    ]).set('dlqDeliveryFailureCause', terms.cause ?? reason);
  const { sentContentType: contentType = null } = message;
  // JMS libraries give each message the type of its class.
  const isChosen =
    contentType !== CONTENT_TYPES[message.type] || message.messageId?.startsWith('ID:stomp-') === true;
  if (contentType !== null && isChosen && !properties.has('content-type'))
    properties = new Map(properties).set('content-type', contentType);
  // Without this property, a client that allows no redeliveries rejects the message before its program sees it.
  if (mustReachProgram && !properties.has('redeliveryDelay'))
    properties = new Map(properties).set('redeliveryDelay', amqp.long(0n));
  const brokerTime = message.isFromJms ? message.timestamp : 0;
  return {
    kind: message.type,
    producerId: id.producerId,
    destination,
    originalDestination: readable(terms.original) ?? readableList(message.originalDestination ?? null),
    messageId: id,
    // Clients keep it when a program sends the message on, even after `clearProperties`, and don't use it.
    originalTransactionId:
      message.mark === NO_ID_MARK && reason === undefined
        ? null
        : {
            kind: 'LocalTransactionId',
            value: 0,
            connectionId: { kind: 'ConnectionId', connection: message.mark },
          },
    groupId: message.groupId,
    groupSequence: message.groupSequence,
    correlationId: message.correlationId,
    isPersistent: message.isPersistent,
    expiration: message.expiration,
    priority: message.priority,
    replyTo: readableList(message.replyTo),
    timestamp: message.timestamp,
    type: message.jmsType,
    content: terms.content ?? deliveredContent(message),
    properties: properties.size === 0 ? null : encodeEntries(properties, message.verbatim?.properties),
    redeliveryCounter: redeliveries,
    userId: message.userId,
    brokerInTime: brokerTime,
    brokerOutTime: brokerTime,
    isFirstOfGroup,
  };
}

/** Java parses each name as it reads it, and drops its connection over a blank one, odd options or an odd list. */
export const readable = (address: WrittenAddress | null): WrittenAddress | null =>
  address === null || !/[^\0- ]/.test(address.name)
    ? null
    : /[?,]/.test(address.name)
      ? { ...address, name: address.name.replaceAll(/[?,]/g, encodeURIComponent) }
      : address;

/** The same for an address that a program may have meant as a list. */
const readableList = (address: WrittenAddress | null): WrittenAddress | null =>
  address !== null && PLAIN_LIST.test(address.name) ? address : readable(address);

/** An AMQP client may have changed the body, and kept the footer. */
export function deliveredContent({ type, body, verbatim }: JmsMessage): Pieces | null {
  const content = contentOf(type, body);
  const sent = verbatim?.body ?? null;
  if (sent === null || content === null) return content;
  const original = unlessInvalid(() => contentOf(type, bodyOf(type, sent))) ?? null;
  return original !== null && hasBytes(content, Buffer.concat(listOf(original))) ? sent : content;
}

function contentOf(type: JmsMessage['type'], body: JmsMessage['body']): Pieces | null {
  if (Buffer.isBuffer(body)) {
    if (type !== 'TextMessage') return body;
    const text = toJavaText(body);
    return [new DataWriter(4).int(text.length).written, text];
  }
  if (typeof body !== 'object') return null;
  return body?.type === 'map'
    ? encodeEntries(body.value)
    : body?.type === 'list'
      ? encodeStream(body.value)
      : null;
}

/** Returns true if a consumer gets this ID in the form by which ActiveMQ's client looks for duplicates. */
export const isOpenWireId = (id: string): boolean => OWN_ID.test(id);
