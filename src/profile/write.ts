/** Writes single settings into the text of a profile with `patchText`, and checks that nothing else has changed. */
import { isDeepStrictEqual } from 'node:util';
import { isMap, isScalar, parse, stringify, type Pair, type YAMLMap } from 'yaml';
import type { AnyOption } from '../base/index.ts';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { patchAt, patchText, type Patch } from './patch-text.ts';
import { rangeOf } from './yaml-positions.ts';
import { commentLines } from './print-options.ts';
import { optionAt } from './settings.ts';
import { isRecord, parseYaml, type Yaml } from './parse-yaml.ts';

/** `value`: as it would be typed into the file, without quotes. */
export type ProfileChange = Readonly<{ key: string; value: string }>;

/** Returns the new text, or the first value that can't be written. `file`: its name, for the error. `yaml`: written in place of `value`. */
export function applyChanges(
  file: string,
  text: string,
  changes: readonly (ProfileChange & Readonly<{ yaml?: string }>)[],
): string | ProfileIssue {
  let now = text;
  for (const { key, value, yaml } of changes) {
    const path = key.split('.');
    const option = optionAt(key);
    const before = read(now);
    const written = yaml ?? (option === null ? '' : scalarText(option, value));
    const next = written === '' || before.broken !== null ? null : patchText(now, patchOf(path, written));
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

/** A key that is missing gets the comment that `lockstep init` would write. */
function patchOf(path: readonly string[], written: string): Patch {
  const root: Patch = { keys: new Map() };
  for (const depth of path.keys()) {
    const section = patchAt(root, path.slice(0, depth));
    if (section !== null) section.comment = commentLines(path.slice(0, depth + 1));
  }
  patchAt(root, path.slice(0, -1))?.keys.set(path.at(-1) ?? '', written);
  return root;
}

/** If a key occurs twice, the last one applies. */
const pairIn = (section: YAMLMap, name: string): Pair | undefined =>
  section.items.findLast(({ key }) => isScalar(key) && String(key.value) === name);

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
  const others = valuesIn(before).filter(([keyPath]) => keyPath !== changed);
  return isDeepStrictEqual(
    Object.fromEntries(valuesIn(tree)),
    Object.fromEntries([...others, ...valuesIn(value, path)]),
  );
}

/** Returns all values by their place. An empty section counts as none. */
const valuesIn = (node: unknown, path: readonly string[] = []): (readonly [string, unknown])[] =>
  isRecord(node)
    ? Object.entries(node).flatMap(([name, below]) => valuesIn(below, [...path, name]))
    : node === null
      ? []
      : [[JSON.stringify(path), node]];
