/** Reads the names and patterns of destinations as ActiveMQ does. */
import {
  mqttTopicOf,
  activeMqPatternIssue,
  isTopicFilter,
  matchesActiveMqPattern,
  typedTextIssue,
} from '../../base/index.ts';
import type { Element } from './element.ts';

export type Destination = Readonly<{ kind: 'queue' | 'topic'; name: string }>;

/** Splits a list such as `a,topic://b`, and leaves out options. */
export const destinationsIn = (list: string, kind: Destination['kind']): Destination[] =>
  (list.split('?', 1)[0] ?? '')
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => {
      const [, prefix = kind, name = part] = list.includes(',')
        ? (/^(queue|topic):\/\/(.*)/.exec(part) ?? [])
        : [];
      return { kind: prefix === 'queue' ? 'queue' : 'topic', name };
    });

/** Returns the patterns of an entry of a map; null if they are unknown. */
export function patternsOf(entry: Element): Destination[] | null {
  // An entry has one destination, and ActiveMQ sets the topic last.
  const kind = entry.peek('topic') === undefined ? 'queue' : 'topic';
  const list = entry.text(kind);
  if (typeof list !== 'string') return null;
  // ActiveMQ ignores what follows a >, but then needs a segment in its place.
  return destinationsIn(list, kind).map((one) => ({
    ...one,
    name: one.name.replace(/(?<=^|\.)>\..*/s, '*.>'),
  }));
}

/** Returns false for a pattern that has no exact equivalent. In a rule, `%u` and `%c` would stand for names. */
export const isPlainPattern = (pattern: string): boolean =>
  activeMqPatternIssue(pattern) === null && typedTextIssue(pattern) === null && !/%[uc]/.test(pattern);

/** Returns the patterns of `queueSettings` for the same queues; null if there are none. */
export function queuePatternsOf(pattern: string): string[] | null {
  const stem = pattern.replace(/\.>$/, '');
  if (!isPlainPattern(pattern) || stem === '*') return null;
  return pattern === '>' ? ['*'] : stem === pattern ? [pattern] : [stem, `${stem}.*`];
}

/** Returns null if the pattern has no exact equivalent. Filters that start with `$` would cover queues. */
export function topicFilterOf(pattern: string): string | null {
  const filter =
    isPlainPattern(pattern) && !pattern.startsWith('$') ? mqttTopicOf(pattern, 'activemq') : null;
  return filter !== null && isTopicFilter(filter) ? filter : null;
}

/** Returns true if the first pattern matches every name that the second does. */
export function covers(wide: string, narrow: string): boolean {
  const [outer, inner] = [wide.split('.'), narrow.split('.')];
  const isOpenEnough = inner.at(-1) !== '>' || (outer.at(-1) === '>' && outer.length <= inner.length);
  return isOpenEnough && matchesActiveMqPattern(inner, outer);
}

/** Returns the pattern for the names that both match; null if there are none. */
export function intersection(one: string, other: string): string | null {
  const [left, right] = [one.split('.'), other.split('.')];
  const common: string[] = [];
  for (let depth = 0; depth < Math.max(left.length, right.length); depth += 1) {
    const [a, b] = [left[depth], right[depth]];
    if (a === '>' || b === '>') return [...common, ...(a === '>' ? right : left).slice(depth)].join('.');
    if (a === undefined || b === undefined || (a !== b && a !== '*' && b !== '*')) return null;
    common.push(a === '*' ? b : a);
  }
  return common.join('.');
}
