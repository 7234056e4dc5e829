/** Changes single fields in the section `properties` of an AMQP message. All other values keep their bytes. */
import { isTopicFilter, LIMITS, mqttTopicOf } from '../../base/index.ts';
import {
  AmqpMessage,
  AmqpWriter,
  DESCRIPTOR,
  NO_SECTION,
  unlessMalformed,
  type AmqpValue,
} from '../amqp/index.ts';
import { queueAddress, type MessageContent } from '../broker/index.ts';
import { writtenText } from './addresses.ts';
import { ORIGIN_ANNOTATION, originIn } from './from-jms.ts';
import { nextBytes, withoutAnnotation } from './to-amqp.ts';

/** The positions of user-id, message-id, to and absolute-expiry-time. Source: AMQP 1.0 §3.2.4. */
export const USER_FIELD = 1;
const [ID_FIELD, TO_FIELD, EXPIRY_FIELD] = [0, 2, 8] as const;

/** Removes the expiry of a message. JMS libraries check its absolute-expiry-time themselves, so that goes too. */
export function withoutExpiry(content: MessageContent): MessageContent {
  const { header, payload } = content;
  const changed = header && unlessMalformed(() => withField(new AmqpMessage(payload), EXPIRY_FIELD, null));
  return { ...content, payload: changed ?? payload, expiresAt: null };
}

/** An MQTT message stays as it is, because its ID comes from its place in the journal. */
export function withMessageId(content: MessageContent, id: string): MessageContent {
  const { header, payload } = content;
  const changed = header && unlessMalformed(() => withField(new AmqpMessage(payload), ID_FIELD, id));
  return { ...content, payload: changed ?? payload };
}

/** Sets the address by which a link without a target routes the message. */
export const withTo = (sections: Buffer, to: string): Buffer =>
  unlessMalformed(() => withField(new AmqpMessage(sections), TO_FIELD, to)) ?? sections;

/** Gives a message the address of another queue. If it names its queue in `to`, as JMS does, that follows. */
export function withQueue(content: MessageContent, name: string): MessageContent {
  const { header, payload, address } = content;
  const previous = address.slice(queueAddress('').length);
  if (previous === name) return content;
  const changed =
    header &&
    unlessMalformed(() => {
      const message = new AmqpMessage(payload);
      const { to } = message.properties();
      if (typeof to !== 'string') return payload;
      return withField(
        message,
        TO_FIELD,
        (to.endsWith(previous) ? to.slice(0, -previous.length) : '') + name,
      );
    });
  return { ...content, address: queueAddress(name), payload: changed ?? payload };
}

/** Returns the one queue that an OpenWire client has named as the message's original destination; null if there is none. */
export function originalQueueOf({ header, payload }: MessageContent): string | null {
  const origin = header && unlessMalformed(() => originIn(new AmqpMessage(payload)));
  return origin?.kind === 'queue' &&
    /^[^+#,\p{Cc}]+$/u.test(origin.name) &&
    origin.name.length <= LIMITS.queueNameLength
    ? origin.name
    : null;
}

/** Gives a message the topic that an OpenWire client has named as its original destination, if there is one. */
export function withOriginalTopic(content: MessageContent): MessageContent {
  const message = content.header && unlessMalformed(() => new AmqpMessage(content.payload));
  const origin = message && originIn(message);
  const address = origin?.kind === 'topic' ? mqttTopicOf(origin.name, 'activemq') : null;
  if (!origin || address === null || !isTopicFilter(address) || /^\$|[+#,]/.test(address)) return content;
  const payload = [ORIGIN_ANNOTATION, 'x-opt-jms-dest'].reduce(
    (bytes, key) => withoutAnnotation(new AmqpMessage(bytes), key),
    withTo(message.bytes, writtenText(origin)),
  );
  return { ...content, address, payload };
}

/** Removes the user-id, unless it is that of this user. */
export function withoutUserId(message: AmqpMessage, except: string): Buffer {
  const { userId = null } = message.properties();
  const isOwn = typeof userId === 'object' && userId?.type === 'binary' && userId.value.toString() === except;
  if (userId === null || isOwn) return message.bytes;
  return unlessMalformed(() => withField(message, USER_FIELD, null)) ?? message.bytes;
}

export function withField(message: AmqpMessage, field: number, value: AmqpValue): Buffer {
  const { bytes, propertiesAt, bareStart, bodyStart } = message;
  const reader = propertiesAt === NO_SECTION ? null : message.reader(propertiesAt, bodyStart);
  const writer = new AmqpWriter();
  if (reader === null) writer.descriptor(DESCRIPTOR.properties);
  else reader.openList();
  const list = writer.open();
  let count = 0;
  for (; count <= field || (reader?.left ?? 0) > 0; count += 1) {
    const old = reader === null || reader.skipNull() ? null : nextBytes(reader);
    if (count === field && old === null && value === null) return bytes;
    if (count === field) writer.value(value);
    else if (old === null) writer.null();
    else writer.raw(old);
  }
  const [start, end] = reader === null ? [bareStart, bareStart] : [propertiesAt, reader.at];
  return Buffer.concat([bytes.subarray(0, start), writer.closeList(list, count).take(), bytes.subarray(end)]);
}
