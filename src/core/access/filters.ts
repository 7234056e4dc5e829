/**
 * Compares topic filters with one another: whether others match all topics of a filter, and whether two
 * filters have a topic in common. Filters are passed as their levels. `+` stands for one level, `#` for all
 * that follow, including none. In the first level, neither matches a level that starts with `$`. Source:
 * MQTT-4.7.1, MQTT-4.7.2-1.
 */

export type Levels = readonly string[];

export const levelsOf = (filter: string): Levels => filter.split('/');

/** A level that no filter can contain, because `#` is only allowed alone. */
const ANY = '#any';

const isWildcard = (level: string | undefined): boolean => level === '+' || level === '#';
const isReserved = (level: string | undefined): boolean => level?.startsWith('$') === true;

export function isMatched(topic: Levels, filter: Levels): boolean {
  if (isReserved(topic[0]) && isWildcard(filter[0])) return false;
  for (let depth = 0; depth < filter.length; depth += 1) {
    const level = filter[depth];
    if (level === '#') return true;
    if (depth >= topic.length || (level !== '+' && level !== topic[depth])) return false;
  }
  return filter.length === topic.length;
}

/**
 * Returns true if every topic that `filter` matches is matched by at least one of `others`. A wildcard stands
 * for any number of names, of which the others contain only some. So it is enough to check one name that none
 * of them contains, and which only their wildcards match.
 */
export function isCovered(filter: Levels, others: readonly Levels[]): boolean {
  const isOpen = filter.at(-1) === '#';
  const topic = (isOpen ? filter.slice(0, -1) : filter).map((level) => (level === '+' ? ANY : level));
  const isOneCovered = (): boolean => others.some((other) => isMatched(topic, other));
  if (!isOpen) return isOneCovered();
  // Beyond the longest of the others, the result is always the same: only those that end in # match.
  const longest = Math.max(0, ...others.map(({ length }) => length));
  // `a/#` also matches `a`, but `#` alone matches no topic without levels.
  if (topic.length > 0 && !isOneCovered()) return false;
  do {
    topic.push(ANY);
    if (!isOneCovered()) return false;
  } while (topic.length <= longest);
  return true;
}

/** Returns true if there is a topic that both match. */
export function isOverlap(one: Levels, other: Levels): boolean {
  if ((isReserved(one[0]) && isWildcard(other[0])) || (isReserved(other[0]) && isWildcard(one[0])))
    return false;
  for (let depth = 0; ; depth += 1) {
    const [a, b] = [one[depth], other[depth]];
    if (a === '#' || b === '#') return true;
    if (a === undefined || b === undefined) return a === b;
    if (a !== '+' && b !== '+' && a !== b) return false;
  }
}
