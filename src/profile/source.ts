/**
 * A profile as written: YAML with the place of every key, and the values from `--set key=value`. Each value
 * is converted to what its author means. It is validated elsewhere.
 */
import { isMap, isScalar, isSeq, parse, type Document } from 'yaml';
import { isRetiredValue } from '../base/index.ts';
import { meaningWarning, profileErrors, type ProfileIssue } from './errors.ts';
import {
  coerceBound,
  truncatedFilterIssue,
  joinedFiltersIssue,
  coerceValue,
  listItemIssue,
  listItemOf,
  type RawValue,
  type CoercionIssue,
} from './coerce.ts';
import { replaceRetiredNames, type RetiredUse } from './retired.ts';
import { profileKeys, profileKeysOf, type ProfileKey } from './sections.ts';
import {
  isRecord,
  otherKeysAt,
  scalarAt,
  scalarsAt,
  parseYaml,
  put,
  valueAt,
  type Scalar,
  type Yaml,
} from './parse-yaml.ts';

export type ProfileSource = Readonly<{
  /** Plain values, including those from `--set`. */
  values: Record<string, unknown>;
  issues: readonly ProfileIssue[];
  retired?: readonly RetiredUse[];
  /** Keys whose values have already been reported. */
  reportedKeys: ReadonlySet<string>;
  /** False if the YAML is broken, so that checking its values would be misleading. */
  isReadable: boolean;
  /** The `file:line:column` of a key or its value, or `--set`. */
  where: (path: readonly string[], what: 'key' | 'value') => string;
}>;

/** A start reads the same text more than once. */
let last: Readonly<{ text: string; yaml: Yaml }> | null = null;

export function readSource(file: string, text: string, sets: readonly string[]): ProfileSource {
  if (last?.text !== text) last = { text, yaml: parseYaml(text, '`server: primary`') };
  const { document, counter, duplicates, broken } = last.yaml;
  const tree = structuredClone(last.yaml.tree);
  const position = (offset: number): string => {
    const { line, col } = counter.linePos(offset);
    return `${file}:${line}:${col}`;
  };
  const values = isRecord(tree) ? tree : {};
  const issues = (broken === null ? duplicates : [broken]).map(({ at, why }) =>
    profileIssue(position(at), 'LS_PROFILE_SYNTAX', profileErrors.LS_PROFILE_SYNTAX(why)),
  );
  const reportedKeys = new Set<string>();
  const coerceKey = (
    { path, key, option }: ProfileKey,
    raw: RawValue,
    positionOf: (at: number) => string,
  ): void => {
    const word = typeof raw.value === 'string' ? raw.value.toLowerCase() : null;
    if (isRetiredValue(key, word)) return put(values, path, word);
    const coerced = coerceValue(option, raw);
    if ('value' in coerced) {
      if (coerced.warning !== undefined) warn(key, positionOf(coerced.warning.at), coerced.warning);
      if (coerced.remark !== undefined) remark(key, positionOf(coerced.remark.at), coerced.remark);
      return put(values, path, coerced.value);
    }
    const wrong = profileErrors.LS_PROFILE_VALUE(key, coerced.found, coerced.wanted);
    issues.push(profileIssue(positionOf(coerced.at), 'LS_PROFILE_VALUE', wrong, key));
    reportedKeys.add(key);
    put(values, path, raw.value);
  };
  const rawValueOf = ({ value, range: [from, end] }: Scalar): RawValue => ({
    value,
    typed: text.slice(from, end),
    behind: text.slice(end).split('\n', 1)[0] ?? '',
  });
  const warn = (key: string, where: string, { found, wanted }: CoercionIssue): void => {
    const wrong = profileErrors.LS_PROFILE_VALUE(key, found, wanted);
    issues.push({ ...profileIssue(where, 'LS_PROFILE_VALUE', wrong, key), isWarning: true });
  };
  const remark = (key: string, where: string, { found, wanted }: Omit<CoercionIssue, 'at'>): void =>
    void issues.push(meaningWarning(where, key, found, wanted));
  /** A name such as 0815 is a number in YAML, and becomes 815. */
  const checkNames = ({ key, path }: ProfileKey): void => {
    const reserved = [...path, '__proto__'];
    if (valueAt(values, reserved) !== undefined)
      remark(key, position(offsetOf(document, reserved, 'key')), {
        found: 'the name __proto__, which is ignored',
        wanted: 'another name',
      });
    for (const name of otherKeysAt(document, path)) {
      const [{ typed }, read] = [rawValueOf(name), String(name.value)];
      if (typed === read || name.value === null) continue;
      remark(key, position(name.range[0]), {
        found: `the name ${typed}, which YAML reads as ${read}`,
        wanted: `${read} if that is right. Otherwise put it in quotes: "${typed}"`,
      });
    }
  };
  /** Reads lists and conditions for an event's field: each item as it was typed. */
  const coerceItems = (leaf: ProfileKey): void => {
    const list = scalarsAt(document, leaf.path);
    const one = scalarAt(document, leaf.path);
    for (const scalar of list ?? (one === null || one.value === null ? [] : [one])) {
      const wrong = listItemIssue(rawValueOf(scalar));
      if (wrong !== null) warn(leaf.key, position(scalar.range[0] + wrong.at), wrong);
      const isFilter = leaf.option.kind === 'list' && leaf.option.of === 'a topic filter';
      const cut = isFilter
        ? (truncatedFilterIssue(rawValueOf(scalar)) ?? joinedFiltersIssue(rawValueOf(scalar)))
        : null;
      if (cut !== null) remark(leaf.key, position(scalar.range[0] + cut.at), cut);
    }
    if (list !== null)
      put(
        values,
        leaf.path,
        list.map((scalar) => listItemOf(rawValueOf(scalar))),
      );
    for (const side of leaf.option.kind === 'condition' ? ['above', 'below'] : []) {
      const path = [...leaf.path, side];
      const bound = scalarAt(document, path);
      if (bound === null) continue;
      const coerced = coerceBound(rawValueOf(bound), leaf.path.at(-1) === 'age');
      if ('value' in coerced) put(values, path, coerced.value);
      else if (typeof bound.value === 'number')
        warn(leaf.key, position(bound.range[0] + coerced.at), coerced);
      else {
        const wrong = profileErrors.LS_PROFILE_VALUE(`${leaf.key}.${side}`, coerced.found, coerced.wanted);
        issues.push(profileIssue(position(bound.range[0]), 'LS_PROFILE_VALUE', wrong, leaf.key));
        reportedKeys.add(leaf.key);
      }
    }
  };
  for (const leaf of broken === null ? profileKeysOf(tree) : []) {
    if (leaf.option.kind === 'list' || leaf.option.kind === 'condition') coerceItems(leaf);
    if (leaf.option.kind === 'named') checkNames(leaf);
    const found = scalarAt(document, leaf.path);
    if (found !== null) coerceKey(leaf, rawValueOf(found), (at) => position(found.range[0] + at));
  }
  const given = new Set<string>();
  for (const set of sets) {
    const [, key, value] = /^([^=\s]+)=(.*)$/s.exec(set) ?? [];
    if (key === undefined || value === undefined) {
      const found = JSON.stringify(set.split('=')[0]);
      issues.push(profileIssue('--set', 'LS_PROFILE_SET', profileErrors.LS_PROFILE_SET(found)));
      continue;
    }
    given.add(key);
    const leaf = profileKeys().find((each) => each.key === key);
    // Text is used as it is, so that paths and secrets need no quotes except the shell's.
    const raw = { value: leaf?.option.kind === 'text' ? value : valueFrom(value), typed: value };
    if (leaf === undefined) put(values, key.split('.'), raw.value);
    else coerceKey(leaf, raw, () => '--set');
    // Numbers may also have units within a section, or below a name.
    for (const inner of leaf === undefined || isRecord(raw.value) ? profileKeysOf(values) : []) {
      const typed = valueAt(values, inner.path);
      if (
        inner.option.kind === 'number' &&
        typeof typed === 'string' &&
        `${inner.key}.`.startsWith(`${key}.`)
      )
        coerceKey(inner, { value: typed, typed }, () => '--set');
    }
  }
  const where: ProfileSource['where'] = (path, what) =>
    given.has(path.join('.')) ? '--set' : position(offsetOf(document, path, what));
  const retired = replaceRetiredNames(values, (path) => where(path, 'key'));
  return { values, issues, retired, reportedKeys, isReadable: broken === null, where };
}

const profileIssue = (
  where: string,
  code: ProfileIssue['code'],
  text: string,
  key?: string,
): ProfileIssue => ({
  where,
  code,
  text,
  key,
});

function valueFrom(value: string): unknown {
  try {
    return parse(value) as unknown;
  } catch {
    return value;
  }
}

/**
 * Returns the start of a key or its value. If it is missing, returns the start of the nearest section above
 * it.
 */
function offsetOf(document: Document.Parsed, path: readonly string[], what: 'key' | 'value'): number {
  let node: unknown = document.contents;
  let offset = 0;
  for (const [depth, name] of path.entries()) {
    if (isSeq(node)) {
      const item: unknown = node.items[Number(name)];
      offset = start(item) ?? offset;
      node = item;
      continue;
    }
    if (!isMap(node)) break;
    const pair = node.items.find(({ key }) => isScalar(key) && String(key.value) === name);
    if (pair === undefined) break;
    const isLast = depth === path.length - 1;
    offset = (isLast && what === 'value' ? start(pair.value) : null) ?? start(pair.key) ?? offset;
    node = pair.value;
  }
  return offset;
}

const start = (node: unknown): number | null =>
  isScalar(node) || isMap(node) ? (node.range?.[0] ?? null) : null;
