/** Describes a stored AMQP message for operators, as a JMS consumer sees it. Source: docs/clients/amqp.md. */
import { EXCHANGES, shownAddress } from '../../base/index.ts';
import {
  AmqpMessage,
  amqpNumber,
  amqpText,
  amqpTypeOf,
  DESCRIPTOR,
  NO_SECTION,
  unlessMalformed,
  type AmqpValue,
  valueText,
} from '../amqp/index.ts';
import { cachedFieldsOf, Message, NO_OP_ID, type MessageContent } from '../broker/index.ts';
import type { JmsView } from '../../reports/index.ts';
import { addressText } from './addresses.ts';

/** In the order of their numbers in `x-opt-jms-msg-type`. */
export const JMS_TYPES = [
  'Message',
  'ObjectMessage',
  'MapMessage',
  'BytesMessage',
  'StreamMessage',
  'TextMessage',
] as const;
export type JmsType = (typeof JMS_TYPES)[number];
const HEADER_LENGTH_MAX = 1_000;

const shown = (value: unknown): string | null =>
  typeof value === 'string' ? Buffer.from(value.slice(0, HEADER_LENGTH_MAX)).toString() : null;

/** `limits`: for the properties. Never throws. */
export function jmsViewOf(
  content: MessageContent,
  limits: Readonly<{ count: number; bytes: number }>,
): JmsView {
  const message = new Message(NO_OP_ID, content);
  const field = cachedFieldsOf(message);
  const sections = unlessMalformed(() => new AmqpMessage(content.payload));
  const { replyTo, creationTime, contentType, groupSequence } = sections?.properties() ?? {};
  const defined = {
    JMSXGroupID: message.groupId,
    JMSXGroupSeq: groupSequence ?? null,
    JMSXUserID: shown(field('JMSXUserID')),
  };
  const all: (readonly [string, AmqpValue])[] = [
    ...Object.entries(defined).filter(([, value]) => value !== null),
    ...(sections?.applicationProperties() ?? []),
  ];
  let bytes = 0;
  const properties = all
    .slice(0, limits.count)
    .map(([name, value]) => ({ name, type: amqpTypeOf(value), value: valueText(value) }))
    .filter(({ name, value }) => (bytes += name.length + value.length) <= limits.bytes);
  const address = shownAddress(content.address);
  const timestamp = amqpNumber(creationTime) ?? 0;
  return {
    type:
      (sections &&
        unlessMalformed(() => markedType(sections) ?? typeOfBody(sections, amqpText(contentType)))) ??
      'Message',
    destination: address.startsWith(EXCHANGES)
      ? address
      : addressText(address, { topicNames: 'mqtt', plainAddress: 'queue', topicPrefix: '' }),
    messageId: shown(field('JMSMessageID')),
    correlationId: shown(field('JMSCorrelationID')),
    replyTo: shown(amqpText(replyTo)),
    jmsType: shown(field('JMSType')),
    timestamp: new Date(timestamp).getTime() > 0 ? timestamp : null,
    isPersistent: content.header?.isDurable === true,
    priority: message.priority,
    properties,
    isCut: properties.length < all.length,
  };
}

export function markedType(message: AmqpMessage): JmsType | undefined {
  if (message.annotationsAt === NO_SECTION) return undefined;
  const reader = message.reader(message.annotationsAt, message.bareStart);
  for (reader.openMap(); reader.left > 0; reader.skip()) {
    if (reader.skipIfText('x-opt-jms-msg-type')) return JMS_TYPES[reader.number() ?? -1];
    reader.skip();
  }
  return undefined;
}

/** For a message that no JMS library has sent. */
export function typeOfBody(message: AmqpMessage, contentType: string | null): JmsType {
  const { bodyKind, bodyStart, bodyEnd } = message;
  if (bodyKind === null || bodyKind === DESCRIPTOR.data) {
    if (contentType === 'application/x-java-serialized-object') return 'ObjectMessage';
    return /^text\/|json|xml|script/i.test(contentType ?? '') ? 'TextMessage' : 'BytesMessage';
  }
  const reader = message.reader(bodyStart, bodyEnd);
  reader.descriptor();
  const type = reader.peek();
  if (type === 'binary') return 'BytesMessage';
  return type === 'string' || type === 'null' ? 'TextMessage' : 'ObjectMessage';
}
