/**
 * A profile as written: YAML with the place of every key, and the values from `--set key=value`. Each value
 * is converted to what its author means. It is validated elsewhere.
 */
import { isMap, isScalar, isSeq, parse, type Document } from 'yaml';
import { meaningWarning, profileFaults, type ProfileFault } from './faults.ts';
import {
  boundMeant,
  cutFilter,
  joinedFilters,
  meantBy,
  wordFault,
  wordOf,
  type Written,
  type Wrong,
} from './meaning.ts';
import { leaves, leavesOf, type Leaf } from './keys.ts';
import {
  isRecord,
  otherKeysAt,
  scalarAt,
  scalarsAt,
  yamlIn,
  valueAt,
  type Scalar,
  type Yaml,
} from './yaml-text.ts';

export type ProfileSource = Readonly<{
  /** Plain values, including those from `--set`. */
  values: Record<string, unknown>;
  faults: readonly ProfileFault[];
  /** Keys whose values have already been reported. */
  judged: ReadonlySet<string>;
  /** False if the YAML is broken, so that checking its values would be misleading. */
  isReadable: boolean;
  /** The `file:line:column` of a key or its value, or `--set`. */
  where: (path: readonly string[], what: 'key' | 'value') => string;
}>;

/** A start reads the same text more than once. */
let last: Readonly<{ text: string; yaml: Yaml }> | null = null;

export function readSource(file: string, text: string, sets: readonly string[]): ProfileSource {
  if (last?.text !== text) last = { text, yaml: yamlIn(text, '`server: primary`') };
  const { document, counter, doubled, broken } = last.yaml;
  const tree = structuredClone(last.yaml.tree);
  const place = (offset: number): string => {
    const { line, col } = counter.linePos(offset);
    return `${file}:${line}:${col}`;
  };
  const values = isRecord(tree) ? tree : {};
  const faults = (broken === null ? doubled : [broken]).map(({ at, why }) =>
    fault(place(at), 'LS_PROFILE_SYNTAX', profileFaults.LS_PROFILE_SYNTAX(why)),
  );
  const judged = new Set<string>();
  const take = ({ path, key, option }: Leaf, written: Written, placeOf: (at: number) => string): void => {
    const meant = meantBy(option, written);
    if ('value' in meant) {
      if (meant.doubt !== undefined) warn(key, placeOf(meant.doubt.at), meant.doubt);
      if (meant.remark !== undefined) remark(key, placeOf(meant.remark.at), meant.remark);
      return put(values, path, meant.value);
    }
    const wrong = profileFaults.LS_PROFILE_VALUE(key, meant.found, meant.wanted);
    faults.push(fault(placeOf(meant.at), 'LS_PROFILE_VALUE', wrong, key));
    judged.add(key);
    put(values, path, written.value);
  };
  const writtenAs = ({ value, range: [from, end] }: Scalar): Written => ({
    value,
    typed: text.slice(from, end),
    behind: text.slice(end).split('\n', 1)[0] ?? '',
  });
  const warn = (key: string, where: string, { found, wanted }: Wrong): void => {
    const wrong = profileFaults.LS_PROFILE_VALUE(key, found, wanted);
    faults.push({ ...fault(where, 'LS_PROFILE_VALUE', wrong, key), isWarning: true });
  };
  const remark = (key: string, where: string, { found, wanted }: Omit<Wrong, 'at'>): void =>
    void faults.push(meaningWarning(where, key, found, wanted));
  /** A name such as 0815 is a number in YAML, and becomes 815. */
  const checkNames = ({ key, path }: Leaf): void => {
    const reserved = [...path, '__proto__'];
    if (valueAt(values, reserved) !== undefined)
      remark(key, place(offsetOf(document, reserved, 'key')), {
        found: 'the name __proto__, which is ignored',
        wanted: 'another name',
      });
    for (const name of otherKeysAt(document, path)) {
      const [{ typed }, read] = [writtenAs(name), String(name.value)];
      if (typed === read || name.value === null) continue;
      remark(key, place(name.range[0]), {
        found: `the name ${typed}, which YAML reads as ${read}`,
        wanted: `${read} if that is right. Otherwise put it in quotes: "${typed}"`,
      });
    }
  };
  /** Reads lists and conditions for an event's field: each item as it was typed. */
  const takeWords = (leaf: Leaf): void => {
    const list = scalarsAt(document, leaf.path);
    const one = scalarAt(document, leaf.path);
    for (const word of list ?? (one === null || one.value === null ? [] : [one])) {
      const wrong = wordFault(writtenAs(word));
      if (wrong !== null) warn(leaf.key, place(word.range[0] + wrong.at), wrong);
      const isFilter = leaf.option.kind === 'list' && leaf.option.of === 'a topic filter';
      const cut = isFilter ? (cutFilter(writtenAs(word)) ?? joinedFilters(writtenAs(word))) : null;
      if (cut !== null) remark(leaf.key, place(word.range[0] + cut.at), cut);
    }
    if (list !== null)
      put(
        values,
        leaf.path,
        list.map((word) => wordOf(writtenAs(word))),
      );
    for (const side of leaf.option.kind === 'condition' ? ['above', 'below'] : []) {
      const path = [...leaf.path, side];
      const bound = scalarAt(document, path);
      if (bound === null) continue;
      const meant = boundMeant(writtenAs(bound));
      if ('value' in meant) put(values, path, meant.value);
      else if (typeof bound.value === 'number') warn(leaf.key, place(bound.range[0] + meant.at), meant);
      else {
        const wrong = profileFaults.LS_PROFILE_VALUE(`${leaf.key}.${side}`, meant.found, meant.wanted);
        faults.push(fault(place(bound.range[0]), 'LS_PROFILE_VALUE', wrong, leaf.key));
        judged.add(leaf.key);
      }
    }
  };
  for (const leaf of broken === null ? leavesOf(tree) : []) {
    if (leaf.option.kind === 'list' || leaf.option.kind === 'condition') takeWords(leaf);
    if (leaf.option.kind === 'named') checkNames(leaf);
    const found = scalarAt(document, leaf.path);
    if (found !== null) take(leaf, writtenAs(found), (at) => place(found.range[0] + at));
  }
  const given = new Set<string>();
  for (const set of sets) {
    const [, key, value] = /^([^=\s]+)=(.*)$/s.exec(set) ?? [];
    if (key === undefined || value === undefined) {
      const found = JSON.stringify(set.split('=')[0]);
      faults.push(fault('--set', 'LS_PROFILE_SET', profileFaults.LS_PROFILE_SET(found)));
      continue;
    }
    given.add(key);
    const leaf = leaves().find((each) => each.key === key);
    // Text is used as it is, so that paths and secrets need no quotes except the shell's.
    const written = { value: leaf?.option.kind === 'text' ? value : valueFrom(value), typed: value };
    if (leaf === undefined) put(values, key.split('.'), written.value);
    else take(leaf, written, () => '--set');
  }
  return {
    values,
    faults,
    judged,
    isReadable: broken === null,
    where: (path, what) => (given.has(path.join('.')) ? '--set' : place(offsetOf(document, path, what))),
  };
}

const fault = (where: string, code: ProfileFault['code'], text: string, key?: string): ProfileFault => ({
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

function put(values: Record<string, unknown>, path: readonly string[], value: unknown): void {
  let section = values;
  for (const name of path.slice(0, -1)) {
    const below = Object.hasOwn(section, name) ? section[name] : undefined;
    if (isRecord(below)) {
      section = below;
    } else {
      const made: Record<string, unknown> = {};
      define(section, name, made);
      section = made;
    }
  }
  define(section, path.at(-1) ?? '', value);
}

/**
 * Defines the property instead of assigning it, so that a key named `__proto__` is reported like any unknown
 * one.
 */
const define = (section: Record<string, unknown>, name: string, value: unknown): void => {
  Object.defineProperty(section, name, { value, enumerable: true, writable: true, configurable: true });
};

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
