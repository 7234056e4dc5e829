/** Converts between STOMP's frames and the messages of JMS. Source: docs/clients/stomp.md. */
import { isUtf8 } from '../../base/index.ts';
import { valueText, type DeliveredJms, type JmsMessage, type WrittenAddress } from '../translation/index.ts';
import { stompFramePieces, type StompFrame, type StompVersion } from './frame.ts';

const MARK_HEADER = 'lockstep-received';
/** These headers are no properties. A property with such a name gets `PROPERTY_PREFIX`, so that its message can be sent on. */
const RESERVED = new Set(
  `destination message-id subscription ack redelivered receipt transaction browser content-length content-type amq-msg-type
  correlation-id reply-to type timestamp expires priority persistent original-destination JMSXGroupID JMSXGroupSeq JMSXUserID ${MARK_HEADER}`.split(
    /\s+/,
  ),
);
const PROPERTY_PREFIX = 'property-';
/** Some libraries trim the names of headers, or ignore their case. */
const FRAMING = /^(?:content-length|message-id|subscription|ack)$/i;

/** Many JMS programs have a property of one of these names. */
const FREE_IF_ABSENT = new Set(['type', 'content-type', 'reply-to']);

const isReserved = (name: string): boolean => RESERVED.has(name) || FRAMING.test(name);

/** The section `stomp`. */
export type TypeRules = Readonly<{ untypedBody: 'bytes' | 'text'; messageTypes: 'contentType' | 'activemq' }>;

/** `replyTo`: null also if the header is no destination. */
export type SendFields = Pick<JmsMessage, 'messageId' | 'timestamp' | 'replyTo'> &
  Readonly<{ types: TypeRules; trustsUserId?: boolean }>;

/**
 * Returns the mark of a message that a program has received from the pair; otherwise null. Earlier releases had no header for it.
 * There, the `message-id` was the mark if the frame also had the other headers of every MESSAGE.
 */
export function markIn(frame: StompFrame): string | null {
  const mark = frame.get(MARK_HEADER);
  if (mark !== undefined) return mark;
  const id = frame.get('message-id');
  return id !== undefined &&
    ['timestamp', 'expires', 'priority'].every((name) => frame.get(name) !== undefined)
    ? id
    : null;
}

/** Throws `WireError`. */
export function fromStomp(
  frame: StompFrame,
  { messageId, timestamp, replyTo, types, trustsUserId = false }: SendFields,
): JmsMessage {
  const isTime = /^\d{1,15}$/.test(frame.get('timestamp') ?? '');
  const isProperty = (name: string, value: string): boolean =>
    !RESERVED.has(name) ||
    (name === 'timestamp' && !isTime) ||
    (name === 'reply-to' && replyTo === null && value.trim() !== '');
  const pairs = frame.headers.flatMap(([name, value]) => {
    const inner = name.startsWith(PROPERTY_PREFIX) ? name.slice(PROPERTY_PREFIX.length) : '';
    return isProperty(name, value) ? { name: isReserved(inner) ? inner : name, value } : [];
  });
  const properties = new Map<string, string>();
  for (const { name, value } of pairs) if (!properties.has(name)) properties.set(name, value);
  // A program for ActiveMQ may use the name `expiration` for something else.
  const ttl =
    frame.integer('x-message-ttl', /^\d+$/.test(frame.get('expiration') ?? '') ? 'expiration' : '') ?? 0;
  const delay = frame.integer('AMQ_SCHEDULED_DELAY');
  const wait = (frame.integer('AMQ_SCHEDULED_TIME', '_AMQ_SCHED_DELIVERY') ?? 0) - timestamp;
  const hasRepeats = pairs.length > properties.size;
  if (delay === undefined && wait > 0) properties.set('AMQ_SCHEDULED_DELAY', String(wait));
  return {
    type: isText(frame, types) && isUtf8(frame.body) ? 'TextMessage' : 'BytesMessage',
    body: frame.body,
    contentType: frame.get('content-type') ?? null,
    messageId,
    correlationId: frame.get('correlation-id') ?? null,
    replyTo,
    jmsType: frame.get('type') ?? null,
    timestamp: isTime ? Number(frame.get('timestamp')) : timestamp,
    expiration: ttl > 0 ? timestamp + ttl : (frame.integer('expires') ?? 0),
    ttl,
    priority: frame.integer('priority') ?? 4,
    isPersistent: frame.flag('persistent') === true,
    groupId: frame.get('JMSXGroupID', '_AMQ_GROUP_ID') ?? null,
    groupSequence: frame.integer('JMSXGroupSeq') ?? 0,
    userId: trustsUserId ? (frame.get('JMSXUserID') ?? null) : null,
    properties,
    pairs: hasRepeats ? pairs : undefined,
  };
}

function isText(frame: StompFrame, { untypedBody, messageTypes }: TypeRules): boolean {
  const [wanted, contentType] = [frame.get('amq-msg-type'), frame.get('content-type')];
  if (wanted !== undefined) return wanted.trim().toLowerCase() === 'text';
  if (messageTypes === 'contentType' && /^\s*text\/|[/+](?:json|xml)\b|charset=/i.test(contentType ?? ''))
    return true;
  return frame.get('content-length') === undefined || (contentType === undefined && untypedBody === 'text');
}

/** `own`: the headers of this delivery. `addressText`: writes an address for this client. */
export function toStomp(
  message: DeliveredJms,
  version: StompVersion,
  own: Readonly<Record<string, string | null>>,
  addressText: (address: WrittenAddress) => string,
  messageTypes: TypeRules['messageTypes'] = 'contentType',
): readonly Buffer[] {
  const body = Buffer.isBuffer(message.body) ? message.body : undefined;
  // In ActiveMQ, a length means that the body is not text.
  const isTyped = version !== '1.0' && messageTypes === 'contentType' && message.contentType !== null;
  const hasLength = isTyped || message.type !== 'TextMessage' || body?.includes(0) === true;
  // JMS libraries give every BytesMessage this type.
  const isReplaced =
    message.contentType === 'application/octet-stream' && message.properties.has('content-type');
  const standard = {
    'content-length': hasLength ? String(body?.length ?? 0) : null,
    'content-type': isReplaced ? null : message.contentType,
    'correlation-id': message.correlationId,
    'reply-to': message.replyTo && addressText(message.replyTo),
    type: message.jmsType,
    timestamp: String(message.timestamp),
    expires: String(message.expiration),
    priority: String(message.priority),
    persistent: message.isPersistent ? 'true' : null,
    JMSXGroupID: message.groupId,
    JMSXGroupSeq: message.groupSequence === 0 ? null : String(message.groupSequence),
    JMSXUserID: message.userId,
    [MARK_HEADER]: message.mark,
  };
  const fixed: Readonly<Record<string, string | null | undefined>> = { ...own, ...standard };
  const headers = Object.entries(fixed);
  for (const [name, value] of message.pairs?.map((one) => [one.name, one.value] as const) ??
    message.properties) {
    const bare = name.replaceAll('\0', ' ').trim();
    if (value === null || bare === '') continue;
    const text = valueText(value);
    const isFree = FREE_IF_ABSENT.has(name) && typeof fixed[name] !== 'string';
    if (isFree || (!isReserved(bare) && typeof fixed[name] !== 'string')) headers.push([name, text]);
    else if (fixed[name] !== text) headers.push([PROPERTY_PREFIX + bare, text]);
  }
  return stompFramePieces(version, 'MESSAGE', headers, body);
}
