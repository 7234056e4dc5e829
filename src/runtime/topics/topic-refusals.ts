/** Refuses topics and filters from operators that are internal, or that no client could use. Null means accepted. */
import { isMqttText, isTopicFilter } from '../../base/index.ts';
import { isInternalAddress } from '../../core/broker/index.ts';
import { refusal, topicErrors, type TopicRefusal } from './errors.ts';

const invalid = (what: string, why: string): TopicRefusal =>
  refusal('LS_TOPIC_INVALID', topicErrors.LS_TOPIC_INVALID(what, why));

/** JSON can carry half of a surrogate pair, which UTF-8 can't. */
export const textRefusal = (what: string, text: string): TopicRefusal | null =>
  isMqttText(text) && !/\p{Cs}/u.test(text)
    ? null
    : invalid(what, 'MQTT allows at most 65,535 bytes of UTF-8, without the character U+0000');

const internalRefusal = (text: string): TopicRefusal | null =>
  isInternalAddress(text) ? refusal('LS_TOPIC_INTERNAL', topicErrors.LS_TOPIC_INTERNAL()) : null;

const wildcardRefusal = (what: string, text: string): TopicRefusal | null =>
  /[+#]/.test(text) ? invalid(what, 'only filters can have the wildcards + and #') : null;

/** For the name of a topic anywhere in a message. */
export const nameRefusal = (what: string, topic: string): TopicRefusal | null =>
  topic === '' ? invalid(what, 'it is empty') : (textRefusal(what, topic) ?? wildcardRefusal(what, topic));

export const topicRefusal = (topic: string): TopicRefusal | null =>
  internalRefusal(topic) ?? nameRefusal('the topic', topic);

/** The empty branch has the topics that start with a slash. */
export const branchRefusal = (branch: string): TopicRefusal | null =>
  branch === '' ? null : topicRefusal(branch);

export const filterRefusal = (filter: string): TopicRefusal | null =>
  internalRefusal(filter) ??
  textRefusal('the filter', filter) ??
  (isTopicFilter(filter)
    ? null
    : invalid(
        'the filter',
        filter === ''
          ? 'it is empty. # stands for all topics'
          : '+ must be a whole level, and # the whole last level, for example plant/+/alarm/#',
      ));
