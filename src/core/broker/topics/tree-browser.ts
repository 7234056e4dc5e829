/**
 * Browses a tree of addresses in the order of their names: one level, or a whole branch. Both can start at any name,
 * and cost only as much as the caller reads. Internal addresses are left out. The tree must not change during an
 * iteration.
 */
import { isInternalAddress } from './internal-address.ts';
import { childCount, levelAt, type LevelNode, type LevelTree } from './level-tree.ts';
import { SortedMap } from './sorted-map.ts';

/** A topic of the tree. `item`: undefined if it only has subtopics. `subtopics`: their number on the next level. */
export type TreeTopic<T> = Readonly<{ address: string; item: T | undefined; subtopics: number }>;

export class TreeBrowser<T> {
  readonly #tree: LevelTree<T>;
  #visited = 0;

  /** The large levels of `tree` must be a `SortedMap`. */
  constructor(tree: LevelTree<T>) {
    this.#tree = tree;
  }

  /** Number of nodes visited so far, which is the cost. */
  get visited(): number {
    return this.#visited;
  }

  topic(address: string): TreeTopic<T> {
    const node = this.#topOf(address);
    return node === undefined ? { address, item: undefined, subtopics: 0 } : topicAt(node, address);
  }

  /** Returns the topics directly below `parent` whose last level is `first` or later. Null is the root. */
  *subtopics(parent: string | null, first: string): Generator<TreeTopic<T>> {
    const top = this.#topOf(parent);
    if (top === undefined) return;
    const start = parent === null ? 0 : parent.length + 1;
    // Levels at which nothing branches share one node.
    const isShared = parent !== null && top.path !== parent;
    for (const node of isShared ? [top] : this.#childrenFrom(top, first)) {
      const name = levelAt(node.path, start);
      if (name >= first) yield topicAt(node, node.path.slice(0, start + name.length));
    }
  }

  /** Returns the addresses with an item at and below `branch` that come after `after`. Each precedes its subtopics. */
  *addresses(branch: string | null, after: string | null): Generator<string> {
    const top = this.#topOf(branch);
    /** Null once the walk has passed it. */
    let sought = after;
    const pending: Iterator<LevelNode<T>, unknown>[] = top === undefined ? [] : [[top].values()];
    for (let level = pending.at(-1); level !== undefined; level = pending.at(-1)) {
      const next = level.next();
      if (next.done === true) {
        pending.pop();
        continue;
      }
      const node = next.value;
      if (sought !== null && node !== this.#tree.root && !`${sought}/`.startsWith(`${node.path}/`)) {
        if (isBefore(node.path, sought)) continue;
        sought = null;
      }
      if (sought === null && node.item !== undefined) yield node.path;
      pending.push(
        this.#childrenFrom(node, sought === null ? '' : levelAt(sought, this.#tree.startBelow(node))),
      );
    }
  }

  #topOf(branch: string | null): LevelNode<T> | undefined {
    const node = branch === null ? this.#tree.root : this.#tree.topOf(branch);
    return node === undefined || isInternalAddress(node.path) ? undefined : node;
  }

  *#childrenFrom(node: LevelNode<T>, first: string): Generator<LevelNode<T>> {
    const { children } = node;
    const nameOf = ({ path }: LevelNode<T>): string => levelAt(path, this.#tree.startBelow(node));
    const sorted: Iterable<LevelNode<T>> =
      children instanceof SortedMap
        ? (children as SortedMap<LevelNode<T>>).valuesFrom(first) // `instanceof` loses the type of the values.
        : [...children.values()]
            .filter((child) => nameOf(child) >= first)
            .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
    for (const child of sorted) {
      this.#visited += 1;
      if (!isInternalAddress(child.path)) yield child;
    }
  }
}

/** `address`: the node's path, or its first levels. */
const topicAt = <T>(node: LevelNode<T>, address: string): TreeTopic<T> =>
  node.path.length === address.length
    ? { address, item: node.item, subtopics: childCount(node) }
    : { address, item: undefined, subtopics: 1 };

/** Compares level by level, so `a/z` is before `a-b`. */
function isBefore(a: string, b: string): boolean {
  const others = b.split('/');
  for (const [depth, level] of a.split('/').entries())
    if (level !== others[depth]) return level < (others[depth] ?? '');
  return a.length < b.length;
}
