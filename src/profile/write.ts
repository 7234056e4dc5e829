/**
 * Writes values into the text of a profile. Everything else stays as it is: comments, order, spaces and line
 * ends.
 */
import { isDeepStrictEqual } from 'node:util';
import { isMap, isNode, isScalar, parse, stringify, type Pair, type YAMLMap } from 'yaml';
import type { AnyOption } from '../base/index.ts';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { missingLines } from './print-options.ts';
import { optionAt } from './settings.ts';
import { isRecord, parseYaml, type Yaml } from './parse-yaml.ts';

/** `value`: as it would be typed into the file, without quotes. */
export type ProfileChange = Readonly<{ key: string; value: string }>;

/** Returns the new text, or the first value that can't be written. `file`: its name, for the error. */
export function applyChanges(
  file: string,
  text: string,
  changes: readonly ProfileChange[],
): string | ProfileIssue {
  let now = text;
  for (const { key, value } of changes) {
    const path = key.split('.');
    const option = optionAt(key);
    const before = read(now);
    const written = option === null ? '' : scalarText(option, value);
    const next = written === '' || before.broken !== null ? null : withValue(now, path, written);
    if (next === null || !isOnlyChange(before.tree, read(next), path, parse(written))) {
      const { line, col } = before.counter.linePos(nearestOffset(before, path));
      const why = profileErrors.LS_PROFILE_BY_HAND(key, line);
      return { where: `${file}:${line}:${col}`, code: 'LS_PROFILE_BY_HAND', text: why, key };
    }
    now = next;
  }
  return now;
}

const read = (text: string): Yaml => parseYaml(text, '`server: primary`');

/** Returns the value with the quotes that it needs, even inside braces. */
function scalarText({ kind }: AnyOption, value: string): string {
  if (kind !== 'text' && /^[\w.]+$/.test(value)) return value;
  if (/\p{Cc}/u.test(value)) return JSON.stringify(value);
  return stringify([value], { collectionStyle: 'flow', lineWidth: 0 }).trim().slice(2, -2);
}

/** Returns null if the value's place can't be found in the text. `isAdded`: a missing key has been added. */
function withValue(text: string, path: readonly string[], written: string, isAdded = false): string | null {
  const { document, broken } = read(text);
  let section: unknown = document.contents;
  for (const [depth, name] of path.entries()) {
    if (broken !== null || !isMap(section)) return null;
    const pair = pairIn(section, name);
    if (pair === undefined) {
      const more = withKey(text, section, path, depth);
      return more === null || isAdded ? null : withValue(more, path, written, true);
    }
    if (depth === path.length - 1) return replaced(text, pair, written);
    if (isEmpty(pair)) {
      const [start, end] = rangeOf(pair.key);
      const more = withLines(text, lineEnd(text, end), path, depth + 1, indentAt(text, start) + stepIn(text));
      return more === text || isAdded ? null : withValue(more, path, written, true);
    }
    section = pair.value;
  }
  return null;
}

/** If a key occurs twice, the last one applies. */
const pairIn = (section: YAMLMap, name: string): Pair | undefined =>
  section.items.findLast(({ key }) => isScalar(key) && String(key.value) === name);

/** True for a key with nothing after its colon. */
export const isEmpty = ({ value }: Pair): boolean =>
  value === null || value === undefined || (isScalar(value) && rangeOf(value)[0] === rangeOf(value)[1]);

export const rangeOf = (node: unknown): readonly [start: number, end: number] => {
  const range = isNode(node) ? node.range : null;
  return range === null || range === undefined ? [0, 0] : [range[0], range[1]];
};

function replaced(text: string, pair: Pair, written: string): string {
  if (isEmpty(pair)) {
    const colon = text.indexOf(':', rangeOf(pair.key)[1]) + 1;
    return `${text.slice(0, colon)} ${written}${text.slice(colon)}`;
  }
  const [start, end] = rangeOf(pair.value);
  const last = text.slice(start, end).trimEnd().length;
  return text.slice(0, start) + written + text.slice(start + last);
}

/** Adds a missing key, and the sections above it, with an empty value. */
function withKey(text: string, section: YAMLMap, path: readonly string[], depth: number): string | null {
  const last = section.items.at(-1);
  if (section.flow === true) {
    const below = path.slice(depth + 1).reduceRight((value, name) => `{ ${name}: ${value} }`, '""');
    const added = `${path[depth] ?? ''}: ${below}`;
    const end = last === undefined ? rangeOf(section)[0] + 1 : endOf(last);
    return `${text.slice(0, end)}${last === undefined ? ` ${added} ` : `, ${added}`}${text.slice(end)}`;
  }
  if (last === undefined) return null;
  const indent = indentAt(text, rangeOf(section)[0]);
  const more = withLines(text, lineEnd(text, endOf(last)), path, depth, indent);
  return more === text ? null : more;
}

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

/** Adds the lines that `lockstep init` would write. `depth`: how many names of the path are there already. */
function withLines(text: string, at: number, path: readonly string[], depth: number, indent: string): string {
  const step = stepIn(text);
  const lineBreak = text.includes('\r\n') ? '\r\n' : '\n';
  const lines = missingLines(path, depth).map((line) => {
    const [spaces = ''] = /^ */.exec(line) ?? [];
    return line === '' ? '' : indent + step.repeat(spaces.length / 2 - depth) + line.slice(spaces.length);
  });
  return text.slice(0, at) + lines.map((line) => lineBreak + line).join('') + text.slice(at);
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

/** Returns the start of the key, or of the last section above it that the text has. */
function nearestOffset({ document }: Yaml, path: readonly string[]): number {
  let section: unknown = document.contents;
  let offset = 0;
  for (const name of path) {
    const pair = isMap(section) ? pairIn(section, name) : undefined;
    if (pair === undefined) break;
    [offset] = rangeOf(pair.key);
    section = pair.value;
  }
  return offset;
}

/** Compares the values before and after: an anchor, for example, also changes lines that refer to it. */
function isOnlyChange(
  before: unknown,
  { tree, broken }: Yaml,
  path: readonly string[],
  value: unknown,
): boolean {
  if (broken !== null) return false;
  const changed = JSON.stringify(path);
  const now = valuesIn(tree);
  const others = valuesIn(before).filter(([keyPath]) => keyPath !== changed);
  return (
    isDeepStrictEqual(now.find(([keyPath]) => keyPath === changed)?.[1], value ?? undefined) &&
    isDeepStrictEqual(
      Object.fromEntries(now.filter(([keyPath]) => keyPath !== changed)),
      Object.fromEntries(others),
    )
  );
}

/** Returns all values by their place. An empty section counts as none. */
const valuesIn = (node: unknown, path: readonly string[] = []): (readonly [string, unknown])[] =>
  isRecord(node)
    ? Object.entries(node).flatMap(([name, below]) => valuesIn(below, [...path, name]))
    : node === null
      ? []
      : [[JSON.stringify(path), node]];
