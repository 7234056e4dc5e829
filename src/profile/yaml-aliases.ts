/**
 * Resolves and limits the aliases (`*name`) of a YAML document. The library searches the whole document for each alias,
 * and its own limit is too low for a thousand queues that share their settings.
 */
import { isAlias, isCollection, isPair, visit, type Alias, type Document, type Node } from 'yaml';

const ALIASES_MAX = 20_000;
/** Aliases of aliases multiply, so a few lines can stand for billions of values. */
const REPEATED_VALUES_MAX = 1_000_000;

const targetsByDocument = new WeakMap<Document, ReadonlyMap<Alias, Node | undefined>>();

/** Returns each alias in order, with the node that it stands for; undefined if no anchor has its name. */
export function aliasTargets(document: Document): ReadonlyMap<Alias, Node | undefined> {
  const known = targetsByDocument.get(document);
  if (known !== undefined) return known;
  const [anchors, targets] = [new Map<string, Node>(), new Map<Alias, Node | undefined>()];
  visit(document, {
    Node: (_, node) => {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  targetsByDocument.set(document, targets);
  return targets;
}

/** Returns the first alias that is above a limit, and the reason; null if there is none. */
export function excessiveAlias(document: Document): Readonly<{ at: number; why: string }> | null {
  const targets = aliasTargets(document);
  const sizes = new Map<unknown, number>();
  const sizeOf = (node: unknown): number => {
    if (isAlias(node)) return sizeOf(targets.get(node));
    if (isPair(node)) return sizeOf(node.key) + sizeOf(node.value);
    if (!isCollection(node)) return 1;
    if (!sizes.has(node)) {
      // An alias within its own anchor has no end.
      sizes.set(node, Infinity);
      sizes.set(
        node,
        [...node.items].reduce<number>((sum, item) => sum + sizeOf(item), 1),
      );
    }
    return sizes.get(node) ?? Infinity;
  };
  let [count, values] = [0, 0];
  for (const alias of targets.keys()) {
    [count, values] = [count + 1, values + sizeOf(alias)];
    const at = alias.range?.[0] ?? 0;
    if (values === Infinity) return { at, why: 'this alias (`*`) stands within its own anchor' };
    if (count > ALIASES_MAX || values > REPEATED_VALUES_MAX) {
      const why = `it contains too many aliases (\`*\`). A file may have ${ALIASES_MAX}, which repeat up to ${REPEATED_VALUES_MAX} keys and values`;
      return { at, why };
    }
  }
  return null;
}
