/**
 * A tree that finds the few rules that may apply to a topic or filter, however many rules there are. They are stored
 * by the levels of their filters. The result omits no applicable rule but may contain others, so the caller must check
 * each. A name in place of `%u` or `%c` can be anything, so the caller supplies the names.
 */
import type { Levels } from './filters.ts';

/** A rule in the tree. `levels`: those of its filter, with `%u` and `%c` unchanged. */
export type RuleLevels = Readonly<{ levels: Levels }>;

/**
 * Inserts the names into a level that contains `%u` or `%c`. The result may contain `/` and so be several
 * levels.
 */
export type PlaceholderExpander = (level: string) => string;

/** A node is split by the next level once it holds more rules than this. */
const SPLIT_ABOVE = 8;

type Children<T extends RuleLevels> = Map<string, Node<T>>;

class Node<T extends RuleLevels> {
  /** Rules whose filter ends here. */
  endingHere: T[] = [];
  /**
   * Rules whose filter continues, until there are too many. Later ones are in `plain` and `named`, by their
   * next level.
   */
  continuing: T[] = [];
  isSplit = false;
  plain: Children<T> | null = null;
  /** Children whose level contains `%u` or `%c`. */
  named: Children<T> | null = null;

  get isEmpty(): boolean {
    return (
      this.endingHere.length + this.continuing.length === 0 && this.plain === null && this.named === null
    );
  }

  child(level: string): Node<T> | undefined {
    return (hasPlaceholder(level) ? this.named : this.plain)?.get(level);
  }

  /** Returns the child and creates it if necessary. */
  childAt(level: string): Node<T> {
    const known = this.child(level);
    if (known !== undefined) return known;
    const created = new Node<T>();
    (hasPlaceholder(level) ? (this.named ??= new Map()) : (this.plain ??= new Map())).set(level, created);
    return created;
  }

  removeChild(level: string): void {
    this.plain?.delete(level);
    this.named?.delete(level);
    if (this.plain?.size === 0) this.plain = null;
    if (this.named?.size === 0) this.named = null;
  }
}

const hasPlaceholder = (level: string): boolean => /%[uc]/.test(level);

/** A node to search, and the position in the levels asked about. `ALL`: everything from here on may match. */
type PendingRuleNode<T extends RuleLevels> = readonly [node: Node<T>, depth: number];
const ALL = -1;

type RuleQuery = Readonly<{ requested: Levels; expand: PlaceholderExpander; isCovering: boolean }>;

export class RuleTree<T extends RuleLevels> {
  readonly #root = new Node<T>();

  add(rule: T): void {
    let node = this.#root;
    let depth = 0;
    for (; node.isSplit && depth < rule.levels.length; depth += 1)
      node = node.childAt(rule.levels[depth] ?? '');
    if (depth === rule.levels.length) node.endingHere.push(rule);
    else node.continuing.push(rule);
    if (node.continuing.length > SPLIT_ABOVE) split(node, depth);
  }

  delete(rule: T): void {
    const ancestors: Node<T>[] = [];
    let node: Node<T> | undefined = this.#root;
    for (let depth = 0; node !== undefined; depth += 1) {
      ancestors.push(node);
      node = depth < rule.levels.length ? node.child(rule.levels[depth] ?? '') : undefined;
    }
    const last = ancestors.at(-1);
    if (last === undefined) return;
    last.endingHere = last.endingHere.filter((each) => each !== rule);
    last.continuing = last.continuing.filter((each) => each !== rule);
    for (let depth = ancestors.length - 1; depth > 0 && ancestors[depth]?.isEmpty === true; depth -= 1)
      ancestors[depth - 1]?.removeChild(rule.levels[depth - 1] ?? '');
  }

  /**
   * Returns all rules that may match a topic that `requested` matches, and some others. `isCovering`: consider only
   * topics that have names found in no rule in place of the wildcards of `requested`.
   */
  *candidates(requested: Levels, expand: PlaceholderExpander, isCovering: boolean): Generator<T> {
    const pending: PendingRuleNode<T>[] = [[this.#root, 0]];
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const [node, depth] = next;
      yield* node.endingHere;
      yield* node.continuing;
      if (node.isSplit) queueChildren(node, depth, { requested, expand, isCovering }, pending);
    }
  }
}

function queueChildren<T extends RuleLevels>(
  { plain, named }: Node<T>,
  depth: number,
  { requested, expand, isCovering }: RuleQuery,
  pending: PendingRuleNode<T>[],
): void {
  const level = depth === ALL ? '#' : requested[depth];
  const isWildcard = level === '#' || level === '+';
  // No level follows a #, which stands for any number of levels.
  const below = level === '#' ? depth : depth + 1;
  if (isWildcard && (depth === ALL || !isCovering)) {
    for (const child of plain?.values() ?? []) pending.push([child, below]);
    // A name may be several levels, so the position in `requested` is unknown from here on.
    for (const child of named?.values() ?? []) pending.push([child, ALL]);
    return;
  }
  const wanted = level === undefined ? ['#'] : isWildcard ? ['#', '+'] : ['#', '+', level];
  for (const key of wanted) {
    const child = plain?.get(key);
    if (child !== undefined) pending.push([child, below]);
  }
  if (level === undefined || isWildcard) return;
  for (const [text, child] of named ?? []) {
    const name = expand(text);
    if (name.includes('/')) pending.push([child, ALL]);
    else if (name === level) pending.push([child, below]);
  }
}

/**
 * Splits the rules that continue after `depth` levels by their next level, and repeats this where necessary.
 */
function split<T extends RuleLevels>(crowded: Node<T>, depth: number): void {
  let node: Node<T> | null = crowded;
  for (let at = depth; node !== null; at += 1) {
    const { continuing } = node;
    node.isSplit = true;
    node.continuing = [];
    // There is only one rule too many, so at most one child can be too large.
    let next: Node<T> | null = null;
    for (const rule of continuing) {
      const child: Node<T> = node.childAt(rule.levels[at] ?? '');
      if (rule.levels.length === at + 1) child.endingHere.push(rule);
      else child.continuing.push(rule);
      if (child.continuing.length > SPLIT_ABOVE) next = child;
    }
    node = next;
  }
}
