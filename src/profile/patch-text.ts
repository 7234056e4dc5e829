/**
 * Patches the text of a profile: adds, replaces and removes keys at any depth. Comments and all other lines stay as
 * they are. The caller must check the result, because an anchor or an alias is left alone.
 */
import { isMap, isScalar, isSeq, type Pair, type YAMLMap } from 'yaml';
import { parseYaml } from './parse-yaml.ts';
import { bracketedText, dashedText, hasComment, listItems, withoutItem } from './patch-items.ts';
import { endOf, indentAt, isEmpty, lineEnd, rangeOf, stepIn } from './yaml-positions.ts';

/** For each key: its new value as YAML in one line, null to remove it, or the changes below it. */
export type Patch = {
  readonly keys: Map<string, Patch | string | null>;
  /** The order of all keys, if it has a meaning. */
  order?: readonly string[];
  /** The lines above a key that is added. */
  comment?: readonly string[];
};

type Item = Readonly<{ name: string; text: string }>;

/** Returns null below a name that is removed. */
export function patchAt(root: Patch, path: readonly string[]): Patch | null {
  let patch = root;
  for (const name of path) {
    if (!patch.keys.has(name)) patch.keys.set(name, { keys: new Map() });
    const below = patch.keys.get(name);
    if (typeof below !== 'object' || below === null) return null;
    patch = below;
  }
  return patch;
}

export function patchText(original: string, patch: Patch): string {
  // Every line then follows a line end.
  const text = `\n${original.replaceAll('\r\n', '\n')}`;
  const { contents } = parseYaml(text, '').document;
  if (!isMap(contents)) return original;
  const [start, end] = rangeOf(contents);
  const next =
    contents.flow === true
      ? text.slice(0, start) + flowText(text, contents, patch, '') + text.slice(end)
      : blockText(text, contents, patch, 0) + text.slice(lastLineEnd(text, contents));
  const result = inStyleOf(original, next.slice(1));
  return original.includes('\r\n') ? result.replaceAll('\n', '\r\n') : result;
}

/** JSON stays JSON. A file that is not Unicode gets escapes, which works because `quoted` puts such text in quotes. */
function inStyleOf(original: string, text: string): string {
  if (isJson(original) && !isJson(text))
    return `${JSON.stringify(parseYaml(text, '').tree, null, /\n([ \t]+)"/.exec(original)?.[1])}\n`;
  const unicode = /[^\p{ASCII}\ufffd]/gu;
  if (!original.includes('\ufffd') || original.search(unicode) >= 0) return text;
  return text.replace(unicode, (one) => `\\U${(one.codePointAt(0) ?? 0).toString(16).padStart(8, '0')}`);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns a text as YAML that is read as exactly this text, even inside braces. */
export const quoted = (text: string): string =>
  /^[a-z/][\w./+#@-]*$/i.test(text) && !/^(?:true|false|null)$/i.test(text) ? text : JSON.stringify(text);

const nameOf = ({ key }: Pair): string => (isScalar(key) ? String(key.value) : '');

const lastLineEnd = (text: string, { items }: YAMLMap): number =>
  Math.max(0, ...items.slice(-1).map((pair) => lineEnd(text, endOf(pair))));

/** Returns the lines of a section. `from`: the end of the line above them. */
function blockText(text: string, section: YAMLMap, patch: Patch, from: number): string {
  let at = from;
  const items = section.items.map((pair): Item => {
    const [name, [start], above] = [nameOf(pair), rangeOf(pair.key), at];
    const change = patch.keys.get(name);
    at = lineEnd(text, endOf(pair));
    // The comments above a key move with it, and stay if it is removed.
    return change === null
      ? { name, text: withoutItem(text.slice(above, text.lastIndexOf('\n', start)), indentAt(text, start)) }
      : { name, text: text.slice(above, start) + pairText(text, pair, change, { end: at, isFlow: false }) };
  });
  const indent = indentAt(text, rangeOf(section.items[0]?.key)[0]);
  const added = newKeys(section, patch).map(([name, value]) => ({
    name,
    text: commentOf(patch, indent) + newLines(name, value, indent, stepIn(text)),
  }));
  return inOrder([...items, ...added], patch)
    .map((item) => item.text)
    .join('');
}

/** Returns a section in braces, and `tail`, the rest of its last line. */
function flowText(text: string, section: YAMLMap, patch: Patch, tail: string): string {
  const old = section.items.map((pair, index) => {
    const name = nameOf(pair);
    const change = patch.keys.get(name);
    return {
      name,
      index,
      text: change === null ? null : pairText(text, pair, change, { end: endOf(pair), isFlow: true }),
    };
  });
  const added = newKeys(section, patch).map(([name, value]) => ({
    name,
    index: -1,
    text: newFlowPair(name, value),
  }));
  const items = inOrder([...old, ...added], patch);
  const [start, end] = rangeOf(section);
  const source = text.slice(start, end);
  const isRearranged = items.some((item, n) => item.index !== n || item.text === null);
  if (isRearranged && source.includes('\n') && hasComment(source + tail)) {
    const ranges = section.items.map((pair) => [rangeOf(pair.key)[0], endOf(pair)] as const);
    return bracketedText(text, { node: section, ranges, tail }, items);
  }
  const texts = items.flatMap((item) => item.text ?? []);
  if (texts.length === 0) return `{}${tail}`;
  // Reuses the commas and line ends between the old keys.
  const gaps = section.items.map((pair, n) => {
    const previous = section.items[n - 1];
    return text.slice(previous === undefined ? start : endOf(previous), rangeOf(pair.key)[0]);
  });
  const last = section.items.at(-1);
  const close = last === undefined ? ' }' : text.slice(endOf(last), end);
  return texts.map((one, n) => (gaps[n] ?? (n === 0 ? '{ ' : ', ')) + one).join('') + close + tail;
}

/** Returns the text from the start of the key to `end`. */
function pairText(
  text: string,
  pair: Pair,
  change: Patch | string | undefined,
  { end, isFlow }: Readonly<{ end: number; isFlow: boolean }>,
): string {
  const [start, keyEnd] = rangeOf(pair.key);
  const { value } = pair;
  if (change === undefined || (isScalar(value) && value.anchor !== undefined)) return text.slice(start, end);
  const colon = text.indexOf(':', keyEnd) + 1;
  const headEnd = lineEnd(text, colon);
  const [from, to] = isEmpty(pair) ? [colon, colon] : rangeOf(value);
  const head = text.slice(start, colon);
  // A value that starts in the next line may have a comment before it.
  const comment = from > headEnd ? text.slice(colon, headEnd) : '';
  const tail = text.slice(from + text.slice(from, to).trimEnd().length, end);
  if (typeof change === 'string' && isSeq(value) && to > headEnd) {
    const items = hasComment(text.slice(Math.min(from, headEnd), end))
      ? listItems(text, value, change)
      : null;
    if (items !== null && value.flow === true)
      return (
        text.slice(start, from) +
        bracketedText(text, { node: value, ranges: value.items.map(rangeOf), tail }, items)
      );
    if (items !== null)
      return `${head}${change === '[]' ? ' []' : ''}${comment}${dashedText(text, value, items, [headEnd, end])}`;
  }
  const gap = /^ +$/.exec(text.slice(colon, from))?.[0] ?? ' ';
  if (typeof change === 'string') return `${head}${gap}${change}${comment === '' || isFlow ? tail : comment}`;
  if (isMap(value) && value.flow !== true)
    return text.slice(start, headEnd) + blockText(text, value, change, headEnd);
  if (isMap(value) && (isFlow || value.items.length > 0 || hasComment(text.slice(from, to))))
    return text.slice(start, from) + flowText(text, value, change, tail);
  if (!isMap(value) && !isEmpty(pair) && !(isScalar(value) && value.value === null))
    return text.slice(start, end);
  if (isFlow) return newFlowPair(nameOf(pair), change) + tail;
  const step = stepIn(text);
  return head + comment + tail + linesBelow(change, indentAt(text, start) + step, step);
}

const newKeys = (section: YAMLMap | null, { keys }: Patch): (readonly [string, Patch | string])[] => {
  const present = new Set(section?.items.map(nameOf));
  return [...keys].flatMap(([name, value]) =>
    value === null || present.has(name) ? [] : [[name, value] as const],
  );
};

const inOrder = <T extends Pick<Item, 'name'>>(items: readonly T[], { order }: Patch): readonly T[] =>
  order === undefined ? items : items.toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name));

const linesBelow = (patch: Patch, indent: string, step: string): string =>
  newKeys(null, patch)
    .map(([name, value]) => commentOf(patch, indent) + newLines(name, value, indent, step))
    .join('');

const commentOf = ({ comment = [] }: Patch, indent: string): string =>
  comment.map((line) => `\n${line && indent + line}`).join('');

function newLines(name: string, value: Patch | string, indent: string, step: string): string {
  const rest = typeof value === 'string' ? ` ${value}` : linesBelow(value, indent + step, step) || ' {}';
  return `\n${indent}${quoted(name)}:${rest}`;
}

function newFlowPair(name: string, value: Patch | string): string {
  if (typeof value === 'string') return `${quoted(name)}: ${value}`;
  const below = newKeys(null, value).map(([key, one]) => newFlowPair(key, one));
  return `${quoted(name)}: ${below.length === 0 ? '{}' : `{ ${below.join(', ')} }`}`;
}
