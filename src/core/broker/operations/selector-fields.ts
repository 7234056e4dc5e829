/**
 * The fields of a message that selectors can name, with the values that a JMS consumer sees. Both servers must get the
 * same result, so this is part of journal format 4. Source: Jakarta Messaging 3.1 §3.8.1.1; docs/clients/amqp.md.
 */
import { isUtf8 } from '../../../base/index.ts';
import {
  amqp,
  amqpIdText,
  AmqpMessage,
  unlessMalformed,
  type AmqpProperties,
  type AmqpValue,
} from '../../amqp/index.ts';
import { OPAQUE, type Selector, type SelectorFields, type SelectorValue } from '../../selector/index.ts';
import { GeneratedHeaders } from './generated-headers.ts';
import { decodeMessageProperties } from './message-properties.ts';
import type { Message } from './message.ts';

/** Selectors don't see the user properties of an MQTT message beyond this size, which limits their work. */
const PROPERTY_LIMITS = { count: Infinity, bytes: 256 * 1024 } as const;

/** For the selectors of subscriptions, which both servers evaluate. Those of a queue's consumers get `Broker.headers`. */
const REPLICATED = new GeneratedHeaders();

/** The last message that a selector asked for, because the selectors of all subscriptions ask for it in turn. */
let last: Readonly<{ message: Message; headers: GeneratedHeaders; fields: SelectorFields }> | null = null;

/** Returns true if the message matches. Never throws, and depends on nothing but its arguments. */
export const isSelected = (selector: Selector, message: Message, headers = REPLICATED): boolean =>
  selector.matches(cachedFieldsOf(message, headers));

/** Returns the work of `isSelected` without doing it: see `Selector.stepsFor`. */
export const stepsToSelect = (selector: Selector, message: Message, headers = REPLICATED): number =>
  selector.stepsFor(cachedFieldsOf(message, headers));

export function cachedFieldsOf(message: Message, headers = REPLICATED): SelectorFields {
  if (last?.message !== message || last.headers !== headers)
    last = { message, headers, fields: fieldsOf(message, headers) };
  return last.fields;
}

/** Returns MQTT's correlation data as a correlation-id: a string if it is UTF-8. */
export function correlationIdOf(data: Uint8Array | null): AmqpValue {
  if (data === null) return null;
  const bytes = Buffer.from(data);
  return isUtf8(bytes) ? bytes.toString() : amqp.binary(bytes);
}

/** Decodes each part of the message when it is first needed. */
function fieldsOf(message: Message, headers: GeneratedHeaders): SelectorFields {
  const sections = once(() =>
    message.header === undefined ? undefined : unlessMalformed(() => new AmqpMessage(message.payload)),
  );
  const mqtt = once(() => decodeMessageProperties(message.properties, PROPERTY_LIMITS));
  const standard = once(
    (): AmqpProperties =>
      sections()?.properties() ?? {
        messageId: headers.messageId(message.opId),
        correlationId: correlationIdOf(mqtt().correlationData),
        creationTime:
          message.arrivedAt === undefined ? null : amqp.timestamp(headers.toWall(message.arrivedAt)),
      },
  );
  const named = once(() => {
    const found = new Map(sections()?.applicationProperties());
    for (const { name, value } of mqtt().user) if (!found.has(name)) found.set(name, value);
    return found;
  });
  const messageId = once(() => jmsIdOf(standard().messageId, 'ID:AMQP_NO_PREFIX:'));
  const correlationId = once(() => jmsIdOf(standard().correlationId, ''));
  const userId = once(() => textOfBinary(standard().userId));
  const headerField = (name: string): SelectorValue => {
    switch (name) {
      case 'JMSPriority':
        return BigInt(message.priority);
      case 'JMSDeliveryMode':
        return (message.header?.isDurable ?? message.qos > 0) ? 'PERSISTENT' : 'NON_PERSISTENT';
      case 'JMSExpiration':
        return (
          valueOf(standard().absoluteExpiryTime) ??
          BigInt(message.expiresAt === null ? 0 : headers.toWall(message.expiresAt))
        );
      case 'JMSMessageID':
        return messageId();
      case 'JMSCorrelationID':
        return correlationId();
      case 'JMSTimestamp':
        return valueOf(standard().creationTime);
      case 'JMSType':
        return valueOf(standard().subject);
      case 'JMSXGroupID':
        return message.groupId;
      case 'JMSXGroupSeq':
        return valueOf(standard().groupSequence);
      case 'JMSXUserID':
        return userId();
      default:
        return null;
    }
  };
  return (name) => headerField(name) ?? valueOf(named().get(name));
}

function once<T>(compute: () => T): () => T {
  let result: Readonly<{ value: T }> | undefined;
  return () => (result ??= { value: compute() }).value;
}

function valueOf(value: AmqpValue | undefined = null): SelectorValue {
  if (value === null || typeof value !== 'object') return value;
  if (value.type === 'char') return String.fromCodePoint(value.value);
  if (value.type === 'symbol' || value.type === 'float' || value.type === 'double') return value.value;
  return typeof value.value === 'number' || typeof value.value === 'bigint' ? BigInt(value.value) : OPAQUE;
}

const textOfBinary = (value: AmqpValue | undefined): string | null =>
  typeof value === 'object' && value?.type === 'binary' ? value.value.toString() : null;

/** Returns an ID as Qpid JMS shows it. `plainPrefix`: for a string that doesn't start with `ID:`. */
export function jmsIdOf(id: AmqpValue | undefined, plainPrefix: string): string | null {
  const text = amqpIdText(id);
  if (text === null) return null;
  if (typeof id === 'object' && id !== null && id.type !== 'symbol')
    return `ID:AMQP_${id.type.toUpperCase()}:${text}`;
  if (!text.startsWith('ID:')) return plainPrefix + text;
  return /^ID:AMQP_(?:UUID|ULONG|BINARY|STRING|NO_PREFIX):/.test(text) ? `ID:AMQP_STRING:${text}` : text;
}
