/** Finds where keys, values and lines begin and end in the text of a profile. */
import { isMap, isNode, isScalar, type Pair } from 'yaml';

/** True for a key with nothing after its colon. */
export const isEmpty = ({ value }: Pair): boolean =>
  value === null || value === undefined || (isScalar(value) && rangeOf(value)[0] === rangeOf(value)[1]);

export const rangeOf = (node: unknown): readonly [start: number, end: number] => {
  const range = isNode(node) ? node.range : null;
  return range === null || range === undefined ? [0, 0] : [range[0], range[1]];
};

/** Returns the end of everything that belongs to a key. */
export function endOf({ key, value }: Pair): number {
  if (isMap(value) && value.flow !== true) {
    const last = value.items.at(-1);
    if (last !== undefined) return endOf(last);
  }
  const [, end] = rangeOf(key);
  const node = value as { range?: readonly number[] | null } | null; // Each node of a parsed text has a place.
  return Math.max(end, node?.range?.[1] ?? 0);
}

export const indentAt = (text: string, at: number): string =>
  /^\s*/.exec(text.slice(text.lastIndexOf('\n', at - 1) + 1, at))?.[0] ?? '';

/** Returns the indentation that the file uses for each level. */
export const stepIn = (text: string): string =>
  /^[^\s#][^\n]*:[^\n]*\n(?:\s*#[^\n]*\n)*( +)[^\s#]/m.exec(text)?.[1] ?? '  ';

/** Returns the end of the line. A block of text ends at the beginning of the next one. */
export function lineEnd(text: string, at: number): number {
  const from = text[at - 1] === '\n' ? at - 1 : at;
  const end = text.indexOf('\n', from);
  if (end === -1) return text.length;
  return text[end - 1] === '\r' ? end - 1 : end;
}
