/** Rewrites the items of a YAML list, or of a section in braces, so that each comment stays with its item. */
import { isScalar, isSeq, type YAMLSeq } from 'yaml';
import { parseYaml } from './parse-yaml.ts';
import { indentAt, lineEnd, rangeOf } from './yaml-positions.ts';

type Range = readonly [start: number, end: number];

/** `index`: its place among the old items; -1 if it is new. `text`: null if it is removed. */
export type PatchedItem = Readonly<{ index: number; text: string | null }>;

const REMOVED = '# (removed by lockstep apply)';

export const hasComment = (text: string): boolean => /\s#/.test(text);

/** Returns the lines above an item that is removed. They may concern more than it, but must not seem to describe the next one. */
export function withoutItem(above: string, indent: string): string {
  const last = above.slice(above.lastIndexOf('\n') + 1).trim();
  return last.startsWith('#') && last !== REMOVED ? `${above}\n${indent}${REMOVED}` : above;
}

/** Matches the items of a list with those of `value`, which is YAML. Returns null if that is no list. */
export function listItems(text: string, list: YAMLSeq, value: string): PatchedItem[] | null {
  const { contents } = parseYaml(value, '').document;
  if (!isSeq(contents)) return null;
  const valueOf = (node: unknown): unknown => (isScalar(node) ? String(node.value) : node);
  const left = new Map(list.items.entries());
  const items = contents.items.map((item): PatchedItem => {
    const [index = -1, old] = [...left].find(([, one]) => valueOf(one) === valueOf(item)) ?? [];
    left.delete(index);
    return { index, text: index < 0 ? value.slice(...rangeOf(item)) : text.slice(...rangeOf(old)) };
  });
  for (const index of left.keys())
    items.splice(index === 0 ? 0 : items.findIndex((one) => one.index === index - 1) + 1, 0, {
      index,
      text: null,
    });
  return items;
}

/** Returns the lines of a list with dashes. `from`: the end of the line above them. */
export function dashedText(
  text: string,
  list: YAMLSeq,
  items: readonly PatchedItem[],
  [from, to]: Range,
): string {
  const indent = indentAt(text, rangeOf(list)[0]);
  const ends = [from, ...list.items.map((item) => lineEnd(text, rangeOf(item)[1]))];
  const lines = items.map(({ index, text: item }) => {
    if (index < 0) return `\n${indent}- ${item}`;
    const old = text.slice(ends[index], ends[index + 1]);
    return item === null ? withoutItem(old.slice(0, old.search(/\n *-/)), indent) : old;
  });
  return lines.join('') + text.slice(ends.at(-1), to);
}

/** Returns a list in brackets or a section in braces. `ranges`: those of its old items. `tail`: the rest of its last line. */
export function bracketedText(
  text: string,
  { node, ranges, tail }: Readonly<{ node: unknown; ranges: readonly Range[]; tail: string }>,
  items: readonly PatchedItem[],
): string {
  const [start, end] = rangeOf(node);
  // The lines before each item, and before the closing bracket.
  const gaps = [...ranges, [end - 1]].map(([to], n) =>
    text.slice(ranges[n - 1]?.[1] ?? start + 1, to).split('\n'),
  );
  const commentIn = (line = ''): string => /\s*#.*/.exec(line)?.[0] ?? '';
  const above = (n: number): string =>
    (gaps[n] ?? [])
      .slice(1, -1)
      .map((line) => `\n${commentIn(line)}`)
      .join('');
  const closing = gaps.at(-1) ?? [];
  // If the bracket closes on the line of the last item, the comment after it is that item's.
  const after = (n: number): string =>
    n === ranges.length - 1 && closing.length === 1 ? tail : commentIn(gaps[n + 1]?.[0]);
  const indent =
    gaps
      .slice(0, -1)
      .find((gap) => gap.length > 1)
      ?.at(-1)
      ?.replace(',', ' ') ?? `${indentAt(text, start)}  `;
  const last = /^\s*,/.test(closing[0] ?? '') ? undefined : items.findLast((item) => item.text !== null);
  const lines = items.map((item, n) => {
    const { index } = item;
    if (item.text === null) return withoutItem(above(index), indent);
    const previous = items[n - 1];
    const hasOldNeighbour = index === 0 ? n === 0 : previous?.index === index - 1 && previous.text !== null;
    const lead = hasOldNeighbour && gaps[index]?.length === 1 ? ' ' : `${above(index)}\n${indent}`;
    return `${lead}${item.text}${item === last ? '' : ','}${index < 0 ? '' : after(index)}`;
  });
  const [margin, rest] = closing.length > 1 ? [indentAt(text, end - 1), tail] : [indent, ''];
  return `${text[start]}${after(-1)}${lines.join('')}${above(ranges.length)}\n${margin}${text[end - 1]}${rest}`;
}
