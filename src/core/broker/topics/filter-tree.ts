/**
 * Finds the subscribers of an address. Filters are stored as a tree of their levels, so only those that can
 * match are visited, however many there are. Levels are separated by `/`. `+` stands for one level, and `#`
 * at the end for any number of levels, including none. A filter that starts with a wildcard does not match an
 * address that starts with `$`. Source: MQTT-4.7.1, MQTT-4.7.2-1; AMQP and STOMP map their own patterns to
 * this.
 */
import {
  ALL,
  levelMatches,
  hasChildren,
  isHash,
  isWildcard,
  levelAt,
  LevelTree,
  nextLevel,
  NO,
  type LevelNode,
  type PendingNode,
} from './level-tree.ts';

/** Most filters have one subscriber. A map for it would take more memory than everything else. */
type Subscribers<S, V> = SingleSubscriber<S, V> | Map<S, V>;

class SingleSubscriber<S, V> {
  readonly subscriber: S;
  value: V;

  constructor(subscriber: S, value: V) {
    this.subscriber = subscriber;
    this.value = value;
  }
}

/**
 * Filters must be valid: `#` only alone in the last level, `+` only alone in its level. Addresses must not
 * have wildcards.
 */
export class FilterTree<S, V> {
  readonly #tree = new LevelTree<Subscribers<S, V>>();
  #size = 0;
  #visited = 0;

  /** Number of pairs of a filter and a subscriber. */
  get size(): number {
    return this.#size;
  }

  /** Number of nodes in the tree; 1 if it is empty. */
  get nodes(): number {
    return this.#tree.nodes;
  }

  /** Number of nodes visited by `match` so far. This is its cost, except for the subscribers themselves. */
  get visited(): number {
    return this.#visited;
  }

  /**
   * Adds a subscriber, or replaces its value. Returns true if it is new. The tree keeps a reference to
   * `filter`, so pass the string that the subscriber keeps to have it in memory only once.
   */
  set(filter: string, subscriber: S, value: V): boolean {
    const node = this.#tree.at(filter);
    const { item } = node;
    if (item instanceof SingleSubscriber && item.subscriber === subscriber) {
      item.value = value;
      return false;
    }
    if (item instanceof Map) {
      const before = item.size;
      if (item.set(subscriber, value).size === before) return false;
    } else if (item === undefined) node.item = new SingleSubscriber(subscriber, value);
    else
      node.item = new Map([
        [item.subscriber, item.value],
        [subscriber, value],
      ]);
    this.#size += 1;
    return true;
  }

  /** Returns true if the subscriber had this filter. */
  delete(filter: string, subscriber: S): boolean {
    const node = this.#tree.find(filter);
    const item = node?.item;
    if (node === undefined || item === undefined) return false;
    if (item instanceof SingleSubscriber) {
      if (item.subscriber !== subscriber) return false;
      this.#tree.delete(filter);
    } else {
      if (!item.delete(subscriber)) return false;
      if (item.size === 1) for (const [last, value] of item) node.item = new SingleSubscriber(last, value);
    }
    this.#size -= 1;
    return true;
  }

  /**
   * Visits each subscriber of each matching filter; a subscriber with several such filters is visited several
   * times. The order of the filters depends only on the filters themselves, so it is the same on both servers
   * and after loading. The subscribers of one filter come in the order in which they were added, which
   * differs after loading. `visit` must not change the tree.
   *
   * The cost depends on what can match: at each level, the filters that continue with that level's name and
   * those that continue with `+`. It is at most two to the power of the number of levels, and at most the
   * number of filters. It gets that high only if clients have subscribed to all combinations of names and
   * `+`.
   */
  match(address: string, visit: (subscriber: S, value: V) => void): void {
    const { root } = this.#tree;
    const isReserved = address.startsWith('$');
    let pending: PendingNode<Subscribers<S, V>> | null = { node: root, at: 0, rest: null };
    while (pending !== null) {
      const { node, at }: PendingNode<Subscribers<S, V>> = pending;
      pending = pending.rest;
      const from = this.#tree.startBelow(node);
      for (const child of candidates(node, address, at)) {
        this.#visited += 1;
        if (node === root && isReserved && isWildcard(child.path, 0)) continue;
        const next = follow(child.path, from, address, at);
        if (next === NO) continue;
        if ((next === ALL || next > address.length) && child.item !== undefined) visitAll(child.item, visit);
        if (hasChildren(child)) pending = { node: child, at: next, rest: pending };
      }
    }
  }
}

/** The children that may match the address from the level at `at` on: `#` first, `+` last. */
function candidates<T>({ children }: LevelNode<T>, address: string, at: number): Iterable<LevelNode<T>> {
  if (!(children instanceof Map)) return children;
  const found: LevelNode<T>[] = [];
  for (const level of at > address.length ? ['#'] : ['#', levelAt(address, at), '+']) {
    const child = children.get(level);
    if (child !== undefined) found.push(child);
  }
  return found;
}

/**
 * Compares the filter's levels from `from` on with those of the address. Returns the position in the address
 * at which to continue.
 */
function follow(filter: string, from: number, address: string, at: number): number {
  while (from <= filter.length) {
    if (isHash(filter, from)) return ALL;
    if (!levelMatches(filter, from, address, at)) return NO;
    from = nextLevel(filter, from);
    at = nextLevel(address, at);
  }
  return at;
}

function visitAll<S, V>(subscribers: Subscribers<S, V>, visit: (subscriber: S, value: V) => void): void {
  if (subscribers instanceof SingleSubscriber) visit(subscribers.subscriber, subscribers.value);
  else for (const [subscriber, value] of subscribers) visit(subscriber, value);
}

/** Checks one filter against one address, by the same rules as the tree. */
export function topicMatches(filter: string, address: string): boolean {
  if (address.startsWith('$') && (filter.startsWith('+') || filter.startsWith('#'))) return false;
  const wanted = filter.split('/');
  const levels = address.split('/');
  for (const [depth, level] of wanted.entries()) {
    if (level === '#') return true;
    if (depth >= levels.length || (level !== '+' && level !== levels[depth])) return false;
  }
  return wanted.length === levels.length;
}
