/**
 * A map whose keys are paths of levels, separated by `/`; levels may be empty. `FilterTree` and `TopicTree`
 * search in it. Consecutive levels at which no paths branch share one node, so a path without common levels
 * costs one node, however many levels it has. The shape of the tree, and with it the order of every search,
 * depends only on the paths and not on the order of changes. Nothing is recursive, so a path may have any
 * number of levels.
 */
import { required } from '../../../base/index.ts';

const SLASH = 47;
const PLUS = 43;
const HASH = 35;

/** Up to this number, children are in an array, which is small and fast to search. More are in a map. */
const FEW = 8;

/**
 * A map becomes an array again only at this number. Otherwise one path that comes and goes could cause a
 * conversion each time.
 */
const FEWER = 4;

type Children<T> = readonly LevelNode<T>[] | Map<string, LevelNode<T>>;

const NONE: readonly never[] = [];

export class LevelNode<T> {
  /** The path from the root to this node. */
  path: string;
  /** Undefined if paths only branch here and none ends. */
  item: T | undefined = undefined;
  /** An array has `#` first and `+` last. A map has the child's first level as its key. */
  children: Children<T> = NONE;

  constructor(path: string) {
    this.path = path;
  }
}

/**
 * A node whose children may match, and the position in the other text from which on levels are still to be
 * compared. `ALL`: everything below matches.
 */
export type PendingNode<T> = Readonly<{ node: LevelNode<T>; at: number; rest: PendingNode<T> | null }>;

/** Used in place of a position: everything that follows matches, or nothing does. */
export const ALL = -1;
export const NO = -2;

export class LevelTree<T> {
  /** Has neither a path (not even an empty one) nor an item. */
  readonly root = new LevelNode<T>('');
  readonly #createMap: () => Map<string, LevelNode<T>>;
  #nodes = 1;

  /** `createMap`: creates the empty map for a node with many children. */
  constructor(createMap = (): Map<string, LevelNode<T>> => new Map()) {
    this.#createMap = createMap;
  }

  /** Number of nodes, including the root. */
  get nodes(): number {
    return this.#nodes;
  }

  /** The position in the paths of the node's children at which their own levels begin. */
  startBelow(node: LevelNode<T>): number {
    return node === this.root ? 0 : node.path.length + 1;
  }

  /** Returns the node at which the path ends. It may have no item. */
  find(path: string): LevelNode<T> | undefined {
    return this.#ancestryOf(path)?.node;
  }

  /** Returns the highest node whose path starts with the levels of this one. */
  topOf(path: string): LevelNode<T> | undefined {
    for (let node = this.root; ;) {
      const from = this.startBelow(node);
      const child = childAt(node, path, from);
      const end = child === undefined ? NO : sharedEnd(child.path, path, from);
      if (end === path.length) return child;
      if (child?.path.length !== end) return undefined;
      node = child;
    }
  }

  /**
   * Returns the path's node and creates it if necessary. The caller must give it an item. The tree keeps a
   * reference to `path`.
   */
  at(path: string): LevelNode<T> {
    let node = this.root;
    for (let from = 0; from <= path.length; from = node.path.length + 1) {
      const child = childAt(node, path, from);
      if (child === undefined) {
        const leaf = new LevelNode<T>(path);
        this.#nodes += 1;
        add(node, leaf, from, this.#createMap);
        return leaf;
      }
      const end = sharedEnd(child.path, path, from);
      node = end === child.path.length ? child : this.#split(node, child, end);
    }
    node.path = path;
    return node;
  }

  /** Deletes the path's item and returns it. */
  delete(path: string): T | undefined {
    const ancestry = this.#ancestryOf(path);
    const previous = ancestry?.node.item;
    if (ancestry === undefined || previous === undefined) return undefined;
    const { node, parent, grandparent } = ancestry;
    node.item = undefined;
    if (node.children === NONE) {
      remove(parent, node, this.startBelow(parent));
      this.#nodes -= 1;
      this.#join(parent, grandparent);
    } else this.#join(node, parent);
    return previous;
  }

  /**
   * Returns the node at which a path ends, its parent and its grandparent. The root takes the place of
   * missing ancestors.
   */
  #ancestryOf(path: string): Ancestry<T> | undefined {
    let ancestry: Ancestry<T> = { node: this.root, parent: this.root, grandparent: this.root };
    for (let from = 0; from <= path.length; from = ancestry.node.path.length + 1) {
      const child = childAt(ancestry.node, path, from);
      if (child === undefined || sharedEnd(child.path, path, from) !== child.path.length) return undefined;
      ancestry = { node: child, parent: ancestry.node, grandparent: ancestry.parent };
    }
    return ancestry;
  }

  /** Inserts a node between a parent and its child, at the level of the child's path that ends at `end`. */
  #split(parent: LevelNode<T>, child: LevelNode<T>, end: number): LevelNode<T> {
    const between = new LevelNode<T>(copyText(child.path.slice(0, end)));
    this.#nodes += 1;
    between.children = [child];
    replace(parent, child, between, this.startBelow(parent));
    return between;
  }

  /** Removes a node at which no path ends and no paths branch. */
  #join(node: LevelNode<T>, parent: LevelNode<T>): void {
    if (node === this.root || node.item !== undefined || sizeOf(node.children) !== 1) return;
    const [only] = childrenOf(node);
    replace(parent, node, required(only, 'the only child'), this.startBelow(parent));
    this.#nodes -= 1;
  }
}

type Ancestry<T> = Readonly<{ node: LevelNode<T>; parent: LevelNode<T>; grandparent: LevelNode<T> }>;

export const childrenOf = <T>({ children }: LevelNode<T>): Iterable<LevelNode<T>> =>
  children instanceof Map ? children.values() : children;

export const childCount = ({ children }: LevelNode<unknown>): number => sizeOf(children);

export const hasChildren = ({ children }: LevelNode<unknown>): boolean => children !== NONE;

/** Returns the child that continues like `path` from `from` on. */
function childAt<T>({ children }: LevelNode<T>, path: string, from: number): LevelNode<T> | undefined {
  if (children instanceof Map) return children.get(levelAt(path, from));
  for (const child of children) if (isSameLevel(child.path, from, path, from)) return child;
  return undefined;
}

/** The end of the level that begins at `from`. */
function levelEnd(path: string, from: number): number {
  const end = path.indexOf('/', from);
  return end < 0 ? path.length : end;
}

export const levelAt = (path: string, from: number): string => path.slice(from, levelEnd(path, from));

/** True if the level that begins at `from` is `+`. */
const isPlus = (path: string, from: number): boolean =>
  path.charCodeAt(from) === PLUS && isEnd(path, from + 1);

/** True if the level that begins at `from` is `#` and the last one. */
export const isHash = (path: string, from: number): boolean =>
  from === path.length - 1 && path.charCodeAt(from) === HASH;

/** True if the level that begins at `from` is a wildcard. */
export const isWildcard = (filter: string, from: number): boolean =>
  isPlus(filter, from) || isHash(filter, from);

/**
 * The start of the level after the one that begins at `from`. It is greater than the length if there is none.
 */
export const nextLevel = (path: string, from: number): number => levelEnd(path, from) + 1;

/** True if filter and address both have a level there and the filter's matches. */
export function levelMatches(filter: string, from: number, address: string, at: number): boolean {
  if (from > filter.length || at > address.length) return false;
  return isPlus(filter, from) || isSameLevel(filter, from, address, at);
}

function isSameLevel(a: string, from: number, b: string, at: number): boolean {
  let index = 0;
  for (; from + index < a.length && at + index < b.length; index++) {
    const code = a.charCodeAt(from + index);
    if (code !== b.charCodeAt(at + index)) break;
    if (code === SLASH) return true;
  }
  return isEnd(a, from + index) && isEnd(b, at + index);
}

const isEnd = (path: string, index: number): boolean =>
  index >= path.length || path.charCodeAt(index) === SLASH;

/**
 * The end of the last level, from `from` on, that both paths share. It is less than `from` if they share
 * none.
 */
function sharedEnd(a: string, b: string, from: number): number {
  let end = from - 1;
  let index = from;
  for (; index < a.length && index < b.length; index++) {
    const code = a.charCodeAt(index);
    if (code !== b.charCodeAt(index)) break;
    if (code === SLASH) end = index;
  }
  return isEnd(a, index) && isEnd(b, index) ? index : end;
}

const sizeOf = <T>(children: Children<T>): number =>
  children instanceof Map ? children.size : children.length;

function add<T>(
  parent: LevelNode<T>,
  child: LevelNode<T>,
  from: number,
  createMap: () => Map<string, LevelNode<T>>,
): void {
  const { children } = parent;
  if (children instanceof Map) children.set(copyText(levelAt(child.path, from)), child);
  else if (children.length < FEW) parent.children = ranked([...children, child], from);
  else {
    const map = (parent.children = createMap());
    for (const each of [...children, child]) map.set(copyText(levelAt(each.path, from)), each);
  }
}

function remove<T>(parent: LevelNode<T>, child: LevelNode<T>, from: number): void {
  const { children } = parent;
  if (children instanceof Map) {
    children.delete(levelAt(child.path, from));
    if (children.size <= FEWER) parent.children = ranked([...children.values()], from);
  } else parent.children = children.length === 1 ? NONE : children.filter((each) => each !== child);
}

function replace<T>(parent: LevelNode<T>, child: LevelNode<T>, by: LevelNode<T>, from: number): void {
  const { children } = parent;
  if (children instanceof Map) children.set(levelAt(child.path, from), by);
  else parent.children = children.map((each) => (each === child ? by : each));
}

const ranked = <T>(children: LevelNode<T>[], from: number): LevelNode<T>[] =>
  children.sort((a, b) => rank(a.path, from) - rank(b.path, from));

const rank = (path: string, from: number): number => (isHash(path, from) ? 0 : isPlus(path, from) ? 2 : 1);

/** Copies a text. A slice would keep the whole path in memory that it was cut from, which may have 64 KiB. */
const copyText = (text: string): string =>
  text.length < 2 ? text : [text.slice(0, 1), text.slice(1)].join('');
