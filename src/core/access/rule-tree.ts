/**
 * A tree that finds the few rules that may apply to a topic or filter, however many rules there are. They are stored
 * by the levels of their filters. The result omits no applicable rule but may contain others, so the caller must check
 * each. A name in place of `%u` or `%c` can be anything, so the caller supplies the names.
 */
import type { Levels } from './filters.ts';

/** A rule in the tree. `levels`: those of its filter, with `%u` and `%c` unchanged. */
export type Placed = Readonly<{ levels: Levels }>;

/**
 * Inserts the names into a level that contains `%u` or `%c`. The result may contain `/` and so be several
 * levels.
 */
export type Naming = (level: string) => string;

/** A node is split by the next level once it holds more rules than this. */
const FEW = 8;

type Children<T extends Placed> = Map<string, Node<T>>;

class Node<T extends Placed> {
  /** Rules whose filter ends here. */
  ending: T[] = [];
  /**
   * Rules whose filter continues, until there are too many. Later ones are in `plain` and `named`, by their
   * next level.
   */
  going: T[] = [];
  isSplit = false;
  plain: Children<T> | null = null;
  /** Children whose level contains `%u` or `%c`. */
  named: Children<T> | null = null;

  get isEmpty(): boolean {
    return this.ending.length + this.going.length === 0 && this.plain === null && this.named === null;
  }

  child(level: string): Node<T> | undefined {
    return (hasSign(level) ? this.named : this.plain)?.get(level);
  }

  /** Returns the child and creates it if necessary. */
  childAt(level: string): Node<T> {
    const known = this.child(level);
    if (known !== undefined) return known;
    const made = new Node<T>();
    (hasSign(level) ? (this.named ??= new Map()) : (this.plain ??= new Map())).set(level, made);
    return made;
  }

  forget(level: string): void {
    this.plain?.delete(level);
    this.named?.delete(level);
    if (this.plain?.size === 0) this.plain = null;
    if (this.named?.size === 0) this.named = null;
  }
}

const hasSign = (level: string): boolean => /%[uc]/.test(level);

/** A node to search, and the position in the levels asked about. `ALL`: everything from here on may match. */
type Open<T extends Placed> = readonly [node: Node<T>, depth: number];
const ALL = -1;

type Question = Readonly<{ asked: Levels; naming: Naming; isCovering: boolean }>;

export class RuleTree<T extends Placed> {
  readonly #root = new Node<T>();

  add(rule: T): void {
    let node = this.#root;
    let depth = 0;
    for (; node.isSplit && depth < rule.levels.length; depth += 1)
      node = node.childAt(rule.levels[depth] ?? '');
    if (depth === rule.levels.length) node.ending.push(rule);
    else node.going.push(rule);
    if (node.going.length > FEW) split(node, depth);
  }

  delete(rule: T): void {
    const line: Node<T>[] = [];
    let node: Node<T> | undefined = this.#root;
    for (let depth = 0; node !== undefined; depth += 1) {
      line.push(node);
      node = depth < rule.levels.length ? node.child(rule.levels[depth] ?? '') : undefined;
    }
    const last = line.at(-1);
    if (last === undefined) return;
    last.ending = last.ending.filter((each) => each !== rule);
    last.going = last.going.filter((each) => each !== rule);
    for (let depth = line.length - 1; depth > 0 && line[depth]?.isEmpty === true; depth -= 1)
      line[depth - 1]?.forget(rule.levels[depth - 1] ?? '');
  }

  /**
   * Returns all rules that may match a topic that `requested` matches, and some others. `isCovering`: consider only
   * topics that have names found in no rule in place of the wildcards of `requested`.
   */
  *near(asked: Levels, naming: Naming, isCovering: boolean): Generator<T> {
    const open: Open<T>[] = [[this.#root, 0]];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      const [node, depth] = next;
      yield* node.ending;
      yield* node.going;
      if (node.isSplit) lookOn(node, depth, { asked, naming, isCovering }, open);
    }
  }
}

function lookOn<T extends Placed>(
  { plain, named }: Node<T>,
  depth: number,
  { asked, naming, isCovering }: Question,
  open: Open<T>[],
): void {
  const level = depth === ALL ? '#' : asked[depth];
  const isWild = level === '#' || level === '+';
  // No level follows a #, which stands for any number of levels.
  const below = level === '#' ? depth : depth + 1;
  if (isWild && (depth === ALL || !isCovering)) {
    for (const child of plain?.values() ?? []) open.push([child, below]);
    // A name may be several levels, so the position in `requested` is unknown from here on.
    for (const child of named?.values() ?? []) open.push([child, ALL]);
    return;
  }
  const wanted = level === undefined ? ['#'] : isWild ? ['#', '+'] : ['#', '+', level];
  for (const key of wanted) {
    const child = plain?.get(key);
    if (child !== undefined) open.push([child, below]);
  }
  if (level === undefined || isWild) return;
  for (const [text, child] of named ?? []) {
    const name = naming(text);
    if (name.includes('/')) open.push([child, ALL]);
    else if (name === level) open.push([child, below]);
  }
}

/**
 * Splits the rules that continue after `depth` levels by their next level, and repeats this where necessary.
 */
function split<T extends Placed>(crowded: Node<T>, depth: number): void {
  let node: Node<T> | null = crowded;
  for (let at = depth; node !== null; at += 1) {
    const { going } = node;
    node.isSplit = true;
    node.going = [];
    // There is only one rule too many, so at most one child can be too large.
    let next: Node<T> | null = null;
    for (const rule of going) {
      const child: Node<T> = node.childAt(rule.levels[at] ?? '');
      if (rule.levels.length === at + 1) child.ending.push(rule);
      else child.going.push(rule);
      if (child.going.length > FEW) next = child;
    }
    node = next;
  }
}
