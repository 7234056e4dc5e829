/** Checks topic filters that people have typed. */
import { placeholderIn } from './suspicious-character.ts';
import { textSize } from './utf8.ts';

/** Returns true if MQTT can carry this topic, client ID or user name. Source: MQTT 5.0 §1.5.4. */
export const isMqttText = (text: string): boolean => !text.includes('\0') && textSize(text) <= 65_535;

/** Returns true if a subscription could have this filter. Source: MQTT 5.0 §4.7.1. */
export const isTopicFilter = (text: string): boolean =>
  text !== '' &&
  isMqttText(text) &&
  text
    .split('/')
    .every(
      (level, depth, levels) =>
        level === '+' || (level === '#' && depth === levels.length - 1) || !/[+#]/.test(level),
    );

export const collectsTemporaryTopics = (filter: string): boolean =>
  /^\$temp\/(?:[+#]|[\da-f]{32})(?:\/#)?$/.test(filter);

export const FILTER_LIST_ADVICE = 'Write several as a list: [plant/#, hall/#]';

/**
 * Returns what to write instead of a valid filter that probably matches other topics than intended, or null.
 * `topicNames`: the value of `amqp.topicNames`.
 */
export function filterWarning(filter: string, topicNames = 'mqtt'): string | null {
  if (!isTopicFilter(filter)) return null;
  if (/[\r\n]/.test(filter)) return `a topic filter without line ends. ${FILTER_LIST_ADVICE}`;
  if (/[,;]/.test(filter))
    return `one topic filter, but the separator is read as part of it. ${FILTER_LIST_ADVICE}`;
  if (/^(?:temp-)?(?:queue|topic):/i.test(filter))
    return 'a topic without a prefix such as topic://, which only AMQP clients write';
  if (collectsTemporaryTopics(filter))
    return 'a filter outside $temp, because the temporary topics there are private';
  if (topicNames !== 'mqtt' && filter.includes('.') && !filter.replace(/\/[+#]/g, '').includes('/'))
    return "MQTT's form, with / between levels and the wildcards + and #, because only clients write topics with dots";
  if (/\*|(?:^|[/.])>$/.test(filter))
    return 'the wildcards of MQTT: + for one level, and # for all further levels. Other characters match only themselves';
  if (placeholderIn(filter) !== null)
    return '+ for a level with any value, because fields and variables are not replaced here';
  return /(?:^|\/)\s|\s(?:\/|$)/.test(filter)
    ? 'a topic filter without spaces around its levels, because they are part of the topic'
    : null;
}

/** In a rule, this and a pattern stand for a family of queues: see `queue-family.ts`. */
export const FAMILY_PREFIX = 'queues#';
/** The same for a pattern with the wildcards of ActiveMQ. */
export const ACTIVEMQ_FAMILY_PREFIX = 'activemq-queues#';
/** With such a pattern, this gives the right to create and delete these queues, instead of that to use them. */
export const ACTIVEMQ_ADMIN_PREFIX = 'activemq-admin#';
/** The same as `FAMILY_PREFIX` for exchanges. */
export const EXCHANGE_FAMILY_PREFIX = 'exchanges#';
export const isActiveMqFamily = (filter: string): boolean =>
  filter.startsWith(ACTIVEMQ_FAMILY_PREFIX) || filter.startsWith(ACTIVEMQ_ADMIN_PREFIX);
export const isQueueFamily = (filter: string): boolean =>
  filter.startsWith(FAMILY_PREFIX) || isActiveMqFamily(filter);
/** True if a rule has a pattern for names, and no topic filter. */
export const isFamily = (filter: string): boolean =>
  isQueueFamily(filter) || filter.startsWith(EXCHANGE_FAMILY_PREFIX);
