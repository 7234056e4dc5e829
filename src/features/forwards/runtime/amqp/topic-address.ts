/** Turns a topic into an address of another broker, in which it stays text. Source: docs/features/queue-forwards.md. */
import { mappedTopic } from '../../core/index.ts';
import { isRabbitMq3, RABBITMQ, type Product } from './rabbitmq.ts';

const percentEncoded = (text: string): string =>
  Buffer.from(text).toString('hex').toUpperCase().replaceAll(/../g, '%$&');

/** What ActiveMQ and Artemis read as a list, options, a queue, a prefix or a wildcard, or trim; and the codes for these. */
const SYNTAX = /[,?]|:(?=:|\/\/)|(?<=:):|(?<![^.])[*>](?![^.])|^ | $|%(?=2[05AC]|3[AEF])/g;
/** RabbitMQ decodes each part of an address as a segment of a path. Source: RFC 3986 §3.3. */
const NOT_IN_SEGMENT = /[^\w.~!$&'()*+,;=:@-]+/g;

export const NO_ADDRESS =
  'its topic has %2F, which this form of address takes for a slash. Use /exchanges/ or /queues/ in `topic`';

/** Returns null if the broker has no way to write it. */
export function topicAddress(broker: Product, template: string, topic: string): string | null {
  const isAddress = /^(?:\/|\w+:\/\/)/.test(template);
  if (broker.product === RABBITMQ)
    return isAddress ? rabbitAddress(template, topic) : inTopicExchange(broker, template, topic);
  const whole = isAddress ? template : `topic://${template}`;
  if (broker.product === 'Lockstep')
    return mappedTopic(whole, topic).replace(/^(\w+:\/\/|\/\w+\/)(temp-(?:queue|topic)):(?=\/\/)/, '$1$2%3A');
  const joinsColons = /:\{\{|\}\}[:{]/.test(template);
  return mappedTopic(whole, topic, (value) => {
    const text = value.replaceAll(SYNTAX, percentEncoded);
    return joinsColons ? text.replaceAll(/^:|:$/g, percentEncoded) : text;
  });
}

function rabbitAddress(template: string, topic: string): string | null {
  const isOldForm = !/^\/(?:exchanges|queues)\//.test(template);
  const values: string[] = [];
  const address = mappedTopic(template, topic, (value, before) => {
    values.push(value);
    // This template leaves the whole address to the topic.
    if (before === '/') return value;
    const text = value.replaceAll(isOldForm ? /\//g : NOT_IN_SEGMENT, percentEncoded);
    // Without a routing key in the template, the first level is the exchange.
    return /^\/exchanges?\/[^/]*$/.test(template) ? text.replace('%2F', '/') : text;
  });
  // The old form decodes this, and nothing else.
  return isOldForm && values.some((value) => value.includes('%2F')) ? null : address;
}

/** Levels become the words of a routing key. Dots become slashes, so that no two topics share a key. */
function inTopicExchange(broker: Product, template: string, topic: string): string | null {
  const key = mappedTopic(template, topic).replaceAll(/[./]/g, (sign) => (sign === '.' ? '/' : '.'));
  return rabbitAddress(`/${isRabbitMq3(broker) ? 'exchange' : 'exchanges'}/amq.topic/{{topic}}`, key);
}
