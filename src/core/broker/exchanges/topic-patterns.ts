/**
 * The bindings of a topic exchange, in a tree of their words. `*` stands for one word and `#` for any number, anywhere
 * in a pattern. A key visits each node at most once for each of its words, whatever the patterns are.
 */

type Node<T> = { children: Map<string, Node<T>> | null; items: Set<T> | null; readonly takesMore: boolean };

const newNode = <T>(word: string): Node<T> => ({ children: null, items: null, takesMore: word === '#' });

const wordsOf = (key: string): readonly string[] => (key === '' ? [] : key.split('.'));

export class TopicPatterns<T> {
  readonly #root = newNode<T>('');

  add(pattern: string, item: T): void {
    let node = this.#root;
    for (const word of wordsOf(pattern)) {
      const child = node.children?.get(word) ?? newNode(word);
      (node.children ??= new Map()).set(word, child);
      node = child;
    }
    (node.items ??= new Set()).add(item);
  }

  delete(pattern: string, item: T): void {
    remove(this.#root, wordsOf(pattern), 0, item);
  }

  /** Returns the items whose patterns match. It counts its work in `budget`, and stops when that is used up. */
  match(key: string, budget: { left: number }): T[] {
    let nodes = new Set<Node<T>>();
    enter(nodes, this.#root);
    for (const word of wordsOf(key)) {
      const next = new Set<Node<T>>();
      for (const node of nodes) {
        if (node.takesMore) enter(next, node);
        enter(next, node.children?.get(word));
        enter(next, node.children?.get('*'));
      }
      nodes = next;
      if ((budget.left -= nodes.size) < 0) return [];
    }
    const found: T[] = [];
    for (const { items } of nodes) if (items !== null) for (const item of items) found.push(item);
    return found;
  }
}

/** Also adds the nodes for `#` that follow, because they may stand for no word. */
function enter<T>(nodes: Set<Node<T>>, first: Node<T> | undefined): void {
  for (let node = first; node !== undefined && !nodes.has(node); node = node.children?.get('#'))
    nodes.add(node);
}

/** Returns true if the node is no longer needed. */
function remove<T>(node: Node<T>, words: readonly string[], depth: number, item: T): boolean {
  const word = words[depth];
  const child = word === undefined ? undefined : node.children?.get(word);
  if (word === undefined) node.items?.delete(item);
  else if (child !== undefined && remove(child, words, depth + 1, item)) node.children?.delete(word);
  return (node.items?.size ?? 0) + (node.children?.size ?? 0) === 0;
}
