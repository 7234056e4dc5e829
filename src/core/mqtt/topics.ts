/**
 * Checks topic names and topic filters, and splits shared filters into their parts. The broker does the
 * matching.
 *
 * A filter that starts with `$share/` is shared in MQTT 3.1.1 too, although that version doesn't define it.
 * Other brokers do the same, and such a filter would otherwise match nothing. Source: MQTT 3.1.1 §4.7; MQTT
 * 5.0 §4.7, §4.8.2.
 */
import type { SharedFilter } from '../broker/index.ts';
import { CLAUSE, type Clause } from './clauses.ts';
import { malformed } from './errors.ts';
import type { ProtocolLevel } from './packet.ts';

const SHARE = '$share/';

/**
 * Throws `MqttViolation` if clients can't publish to `name`. `wildcards`: the clause that forbids them there.
 */
export function checkTopicName(
  level: ProtocolLevel,
  name: string,
  wildcards: Clause = CLAUSE.topicName,
): void {
  if (name === '') throw malformed(level, CLAUSE.topicLength[level], 'an empty topic name');
  if (name.includes('+') || name.includes('#'))
    throw malformed(level, wildcards[level], 'a wildcard in a topic name');
}

/** The same for a filter, without `$share`. */
function checkTopicFilter(level: ProtocolLevel, filter: string): void {
  if (filter === '') throw malformed(level, CLAUSE.topicLength[level], 'an empty topic filter');
  if (!filter.includes('+') && !filter.includes('#')) return;
  const levels = filter.split('/');
  for (const [depth, name] of levels.entries()) {
    if (name.includes('#') && (name !== '#' || depth !== levels.length - 1))
      throw malformed(
        level,
        CLAUSE.multiLevel[level],
        'a # that is not alone in the last level of a topic filter',
      );
    if (name.includes('+') && name !== '+')
      throw malformed(
        level,
        CLAUSE.singleLevel[level],
        'a + that is not alone in its level of a topic filter',
      );
  }
}

/** Checks a filter of a SUBSCRIBE or UNSUBSCRIBE and splits it into its parts. */
export function sharedFilter(level: ProtocolLevel, text: string): SharedFilter {
  if (!text.startsWith(SHARE)) {
    checkTopicFilter(level, text);
    return { filter: text, group: null };
  }
  const end = text.indexOf('/', SHARE.length);
  const group = end === -1 ? text.slice(SHARE.length) : text.slice(SHARE.length, end);
  if (group === '') throw malformed(level, CLAUSE.shareName[level], 'a shared subscription without a name');
  if (group.includes('+') || group.includes('#'))
    throw malformed(level, CLAUSE.shareForm[level], 'a wildcard in the name of a shared subscription');
  const filter = end === -1 ? '' : text.slice(end + 1);
  if (filter === '')
    throw malformed(level, CLAUSE.shareForm[level], 'a shared subscription without a topic filter');
  checkTopicFilter(level, filter);
  return { filter, group };
}
