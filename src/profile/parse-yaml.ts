/**
 * Parses YAML files that people write, with the positions of their keys. Reports the position and the cause if a file
 * can't be read.
 */
import {
  Composer,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  Parser,
  visit,
  type CST,
  type Document,
  type YAMLMap,
} from 'yaml';
import { findSuspiciousCharacter, findUndecodedCharacter, required } from '../base/index.ts';
import { aliasTargets, excessiveAlias } from './yaml-aliases.ts';
import { yamlIssue, type YamlIssue } from './yaml-errors.ts';

export type Yaml = Readonly<{
  /** The text that was read, which may have been repaired. */
  text: string;
  document: Document.Parsed;
  counter: LineCounter;
  tree: unknown;
  /** Keys that occur twice in one section. The last one applies. */
  duplicates: readonly YamlIssue[];
  /** Null if the text is YAML with keys and values. */
  broken: YamlIssue | null;
}>;

/**
 * Spaces that YAML doesn't accept as such, before a key or after its colon. Each is replaced by one ordinary
 * space, so that places stay the same.
 */
const ODD_SPACES = /^[ \p{Zs}]*\p{Zs}|(?<=^[ \p{Zs}]*[\w.]+:)[ \p{Zs}]+/gmu;

/** `example`: shows the expected form if the text has another. */
export function parseYaml(text: string, example: string): Yaml {
  const read = parseStrictly(text, example);
  if (read.broken === null) return read;
  // Only texts that are not valid YAML are repaired, because the meaning of others must not change.
  const repaired = text.replace(ODD_SPACES, (spaces) => ' '.repeat(spaces.length));
  const again = repaired === text ? read : parseStrictly(repaired, example);
  return again.broken === null ? again : read;
}

function parseStrictly(text: string, example: string): Yaml {
  const counter = new LineCounter();
  const tokens = tokensIn(text, counter);
  // The composer would compare each key with all others, so `duplicates` is faster.
  const [first, second] = new Composer({ uniqueKeys: false }).compose(tokens ?? [], true, text.length);
  const document = required(first, 'the document of a YAML text');
  const read = { text, document, counter, tree: null, duplicates: [] };
  if (tokens === null) return { ...read, broken: { at: 0, why: 'the lists are nested too deeply' } };
  const undecoded = undecodedValue(text, document);
  if (undecoded !== null) return { ...read, broken: undecoded };
  const error =
    document.errors[0] ?? (second && ({ code: 'MULTIPLE_DOCS', pos: second.range, message: '' } as const));
  // Later errors are usually consequences of the first.
  if (error !== undefined) return { ...read, broken: yamlIssue(text, error) };
  try {
    const broken = unintendedSyntax(document) ?? splitValue(document) ?? excessiveAlias(document);
    if (broken !== null) return { ...read, broken };
    const tree: unknown = document.toJS({ maxAliasCount: -1 });
    if (tree === null || isRecord(tree))
      return { ...read, tree, duplicates: duplicateKeys(document, counter), broken: null };
    const at = document.contents?.range[0] ?? 0;
    const message = `expected keys and values, for example ${example}`;
    return { ...read, broken: yamlIssue(text, { code: 'IMPOSSIBLE', pos: [at], message }) };
  } catch {
    return { ...read, broken: { at: 0, why: "its aliases (`*`) or merge keys (`<<`) can't be resolved" } };
  }
}

/** Finds a key or a value that was saved in another encoding. A comment may have any bytes. */
function undecodedValue(text: string, document: Document.Parsed): YamlIssue | null {
  if (findUndecodedCharacter(text) === null) return null;
  const found: YamlIssue[] = [];
  visit(document, {
    Scalar: (_, { range }) => {
      const [from = 0, end = 0] = range ?? [];
      const odd = findUndecodedCharacter(text.slice(from, end));
      if (odd !== null) found.push({ at: from + odd.at, why: `the file has ${odd.name}; ${odd.remedy}` });
    },
  });
  return found[0] ?? null;
}

const DEPTH_MAX = 200;

/**
 * Returns null if the text is nested too deeply. The composer is recursive, and V8 aborts the process if the stack
 * overflows while it compiles a regular expression. The lexer and the parser are not recursive.
 */
function tokensIn(text: string, counter: LineCounter): CST.Token[] | null {
  counter.addNewLine(0);
  const parser = new Parser(counter.addNewLine);
  const tokens: CST.Token[] = [];
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) tokens.push(token);
    if (parser.stack.length > DEPTH_MAX) return null;
  }
  return [...tokens, ...parser.end()];
}

/**
 * Finds characters with a meaning in YAML that the author did not intend, such as a value that starts with
 * `*` or `!`.
 */
function unintendedSyntax(document: Document.Parsed): YamlIssue | null {
  const found: YamlIssue[] = [];
  visit(document, {
    Map: (_, { items, range }) => {
      if (items.some(({ key }) => isMap(key)))
        found.push({
          at: range?.[0] ?? 0,
          why: '`{{` has a special meaning in YAML; put the value in quotes',
        });
      for (const { key } of items) {
        const odd = isScalar(key) && key.type === 'PLAIN' ? findSuspiciousCharacter(String(key.value)) : null;
        if (odd?.at === 0)
          found.push({
            at: (key as Scalar).range[0],
            why: `the key starts with ${odd.name}; use a space instead, or remove it`,
          });
      }
    },
    Alias: (_, node) => {
      if (aliasTargets(document).get(node) !== undefined) return;
      // The value is not shown, because it may be a password.
      const why =
        '`*` has a special meaning in YAML; put the value in quotes, or name an anchor (`&`) that stands above it';
      found.push({ at: node.range?.[0] ?? 0, why });
    },
  });
  for (const { code, pos } of document.warnings)
    if (code === 'TAG_RESOLVE_FAILED')
      found.push({ at: pos[0], why: '`!` has a special meaning in YAML; put the value in quotes' });
  return found[0] ?? null;
}

/** Finds a value with a comma between braces, as in `{ messagesMax: 10,000 }`. YAML takes its rest for a key. */
function splitValue(document: Document.Parsed): YamlIssue | null {
  const found: YamlIssue[] = [];
  visit(document, {
    Map: (_, { items, flow }) => {
      for (const [n, { key, value }] of flow === true ? items.entries() : []) {
        const before = items[n - 1];
        if (value !== null || !isScalar(key) || !isScalar(before?.key) || !isScalar(before.value)) continue;
        // A plain word may be a key that needs no value, and `to:x` or `to=x` is another mistake.
        if (before.value.value === null || /^[a-z][\w-]*(?:$|[:=])/i.test(String(key.value))) continue;
        const remedy =
          typeof before.value.value === 'number' && /^\d/.test(key.source ?? '')
            ? 'Write the number without commas, as in 10000 or 1.5'
            : 'Put a list in [brackets], and a text in quotes';
        const why = `between { and }, this comma ends the value of \`${String(before.key.value)}\`. ${remedy}`;
        found.push({ at: before.value.range?.[1] ?? 0, why });
      }
    },
  });
  return found[0] ?? null;
}

/** Finds keys that occur twice in one section. */
function duplicateKeys(document: Document.Parsed, counter: LineCounter): YamlIssue[] {
  const issues: YamlIssue[] = [];
  visit(document, {
    Map: (_, { items }) => {
      const first = new Map<string, number>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        const [name, at] = [String(key.value), key.range?.[0] ?? 0];
        const before = first.get(name);
        if (before === undefined) first.set(name, at);
        else
          issues.push({
            at,
            why: `\`${name}\` is already set in line ${counter.linePos(before).line}. Keep one of them, and move the settings of the other one there`,
          });
      }
    },
  });
  return issues;
}

/** A value that is neither a list nor a section, with its place in the text. */
export type Scalar = Readonly<{ value: unknown; range: readonly [number, number, ...number[]] }>;

/** Returns null if there is none. */
export const scalarAt = (document: Document.Parsed, path: readonly string[]): Scalar | null =>
  scalarOf(document, nodeAt(document, path));

/**
 * Returns the items of a list. Null if there is no list, or if it contains anything except texts, numbers and
 * flags.
 */
export function scalarsAt(document: Document.Parsed, path: readonly string[]): Scalar[] | null {
  const list = nodeAt(document, path);
  if (!isSeq(list)) return null;
  const found = list.items.map((item) => scalarOf(document, item));
  return found.every((one) => one !== null) ? found : null;
}

/** Returns the keys of a section that YAML does not read as text: numbers, flags and null. */
export function otherKeysAt(document: Document.Parsed, path: readonly string[]): Scalar[] {
  const section = nodeAt(document, path);
  const keys = isMap(section) ? section.items.flatMap(({ key }) => scalarOf(document, key) ?? []) : [];
  return keys.filter(({ value }) => typeof value !== 'string');
}

function nodeAt(document: Document.Parsed, path: readonly string[]): unknown {
  let node: unknown = document.contents;
  for (const name of path) {
    if (isAlias(node)) node = aliasTargets(document).get(node);
    if (!isMap(node)) return null;
    node = childrenOf(node).get(name);
  }
  return isAlias(node) ? aliasTargets(document).get(node) : node;
}

const childrenBySection = new WeakMap<YAMLMap, ReadonlyMap<string, unknown>>();

/** If a key occurs twice, the last one applies. */
function childrenOf(section: YAMLMap): ReadonlyMap<string, unknown> {
  const children =
    childrenBySection.get(section) ??
    new Map(section.items.flatMap(({ key, value }) => (isScalar(key) ? [[String(key.value), value]] : [])));
  childrenBySection.set(section, children);
  return children;
}

function scalarOf(document: Document.Parsed, found: unknown): Scalar | null {
  const node = isAlias(found) ? aliasTargets(document).get(found) : found;
  if (!isScalar(node) || node.range === null || node.range === undefined) return null;
  return { value: node.value, range: node.range };
}

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export function valueAt(values: unknown, path: readonly string[]): unknown {
  let value = values;
  for (const name of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return undefined;
    value = Reflect.get(value, name);
  }
  return value;
}

export function put(values: Record<string, unknown>, path: readonly string[], value: unknown): void {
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
