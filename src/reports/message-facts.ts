/** Lists the facts of a message as names and values, in the same words for the terminal and the web console. */
import { bytesFromBase64, bytesText, dateText, payloadPreview, visibleText } from '../base/index.ts';
import type { JmsView, MessageView } from './messages.ts';

type OptionalFact = readonly [name: string, value: string | null];
type Fact = readonly [name: string, value: string];

/** Leaves out the payload, and facts that the message doesn't have. Each value is one line of visible text. */
export function messageFacts(view: MessageView): Fact[] {
  const facts: OptionalFact[] = [
    ['exchange', view.publication?.exchange ?? null],
    ['routing key', view.publication?.key || null],
    ...(view.jms === undefined ? mqttFacts(view) : jmsFacts(view, view.jms)),
  ];
  return facts.flatMap(([name, value]) => (value === null ? [] : [[name, visibleText(value)] as const]));
}

const MORE_PROPERTIES = '… and more, which are not shown';
const timeText = (at: number | null = null): string | null => (at === null ? null : dateText(at));

const jmsFacts = (
  { at, bytes, expiresAt, deliverAt, properties }: MessageView,
  jms: JmsView,
): OptionalFact[] => [
  ['type', jms.type],
  ['arrived', timeText(at)],
  ['size', bytesText(bytes)],
  ['protocol', 'AMQP'],
  ['JMSMessageID', jms.messageId],
  ['JMSDestination', jms.destination],
  ['JMSTimestamp', timeText(jms.timestamp)],
  ['JMSDeliveryMode', jms.isPersistent ? 'PERSISTENT' : 'NON_PERSISTENT'],
  ['JMSPriority', String(jms.priority)],
  ['JMSDeliveryTime', timeText(deliverAt)],
  ['JMSExpiration', timeText(expiresAt)],
  ['JMSCorrelationID', jms.correlationId],
  ['JMSReplyTo', jms.replyTo],
  ['JMSType', jms.jmsType],
  ['content type', jms.type === 'BytesMessage' || jms.type === 'TextMessage' ? properties.contentType : null],
  ...jms.properties.map(({ name, type, value }): Fact => ['property', `${name} = ${value} (${type})`]),
  ['property', jms.isCut ? MORE_PROPERTIES : null],
];

function mqttFacts(view: MessageView): OptionalFact[] {
  const { topic, at, bytes, qos, isRetained, expiresAt, format, deliverAt, properties } = view;
  const { isText, contentType, responseTopic, correlationData, user, isCut } = properties;
  return [
    ['topic', topic],
    ['time', timeText(at)],
    ['size', bytesText(bytes)],
    ['QoS', `${qos}${isRetained ? ', retained' : ''}`],
    ['protocol', format === undefined ? null : 'AMQP'],
    ['delayed to', timeText(deliverAt)],
    ['expires', timeText(expiresAt)],
    ['format', isText ? 'UTF-8 text' : null],
    ['content type', contentType],
    ['response to', responseTopic],
    ['correlation', correlationData === null ? null : payloadPreview(bytesFromBase64(correlationData))],
    ...user.map(({ name, value }): Fact => ['property', `${name} = ${value}`]),
    ['property', isCut ? MORE_PROPERTIES : null],
  ];
}

/** Returns the start of the payload as one line. */
export const messagePreview = ({ payload, isCut }: MessageView, lengthMax?: number): string =>
  payload === '' && !isCut ? '(empty)' : payloadPreview(bytesFromBase64(payload), isCut, lengthMax);

/** Returns a sentence if the view has only a part of the payload, otherwise null. */
export function payloadCutText({ payload, bytes, isCut }: MessageView): string | null {
  return isCut ? `Only the first ${bytesText(atob(payload).length)} of ${bytesText(bytes)} are shown.` : null;
}
