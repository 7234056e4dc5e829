/**
 * The hops of a message: the AMQP forwards that it has passed, by which they detect a loop. Other brokers get them as a
 * message annotation. A pair that gets them from a forward keeps them beside the message, where consumers don't see them.
 * They are valid only with the same message-id. So a message that a program sends again starts without hops.
 */
import { textHash } from '../../base/index.ts';
import {
  amqpIdText,
  AmqpMessage,
  AmqpReader,
  HOPS_TEXT_MAX,
  NO_SECTION,
  unlessMalformed,
} from '../amqp/index.ts';
import { userProperty, withUserProperties, type MessageContent } from '../broker/index.ts';
import { annotationOf, HOPS_ANNOTATION, HOPS_PROPERTY, withoutAnnotation } from './to-amqp.ts';

/** Limits what is stored with a message. More hops count as a loop. */
const HOPS_MAX = 64;
const HOPS = /^\w{1,7}(?:,\w{1,7})*$/;

const shortHash = (text: string): string => (textHash(text) >>> 0).toString(36);

/** Returns the hop of one direction of a forward. `pair`: the label of the pair. */
export const hopOf = (pair: string, forward: string, direction: 'send' | 'fetch'): string =>
  shortHash(`${direction} ${forward} ${pair}`);

/** Returns the hops that are kept beside a message; null if there are none. */
export const storedHops = ({
  header,
  properties,
}: Pick<MessageContent, 'header' | 'properties'>): string | null =>
  header === undefined ? null : userProperty(properties, HOPS_PROPERTY);

/**
 * Returns the hops of a message after this one, with the hash of its message-id before them. Returns null if it has
 * passed this hop already. `generatedId`: the message-id that an MQTT message gets.
 */
export function hopsAfter(
  content: MessageContent,
  hop: string,
  generatedId: string | null = null,
): string | null {
  const hops = storedHops(content) ?? sentHops(sectionsOf(content), generatedId);
  const passed = hops.split(',').slice(1);
  return passed.includes(hop) || passed.length >= HOPS_MAX ? null : `${hops},${hop}`;
}

/** Removes the annotation, and keeps `hops` beside the message; null: none. */
export function withStoredHops(content: MessageContent, hops: string | null): MessageContent {
  const message = sectionsOf(content);
  if (message === undefined) return content;
  return {
    ...content,
    payload: withoutAnnotation(message, HOPS_ANNOTATION),
    properties: withUserProperties(content.properties, { [HOPS_PROPERTY]: hops ?? undefined }),
  };
}

const sectionsOf = ({ header, payload }: MessageContent): AmqpMessage | undefined =>
  header && unlessMalformed(() => new AmqpMessage(payload));

function sentHops(message: AmqpMessage | undefined, generatedId: string | null): string {
  if (message === undefined) return shortHash(generatedId ?? '');
  const id = shortHash(unlessMalformed(() => messageIdOf(message)) ?? '');
  const value = annotationOf(message, HOPS_ANNOTATION);
  const hops = (value && unlessMalformed(() => new AmqpReader(value).text())) ?? '';
  return hops.startsWith(`${id},`) && hops.length <= HOPS_TEXT_MAX && HOPS.test(hops) ? hops : id;
}

function messageIdOf(message: AmqpMessage): string | null {
  if (message.propertiesAt === NO_SECTION) return null;
  const reader = message.reader(message.propertiesAt, message.bodyStart);
  reader.openList();
  return reader.skipNull() ? null : amqpIdText(reader.value());
}
