/**
 * Checks a profile as written: first every key, type and limit, using the options' schemas, then the
 * conditions between keys. It reports all errors at once, each with its place. It reads no files except
 * through its arguments.
 */
import type * as z from 'zod/mini';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { schemaOf } from './schema-of-options.ts';
import { isOption, profileKeys, profileOptions, profileKeysOf } from './sections.ts';
import { type ProfileSource } from './source.ts';
import { isRecord, valueAt } from './parse-yaml.ts';
import { nearestKey, expectedText } from './describe-option.ts';
import { foundText, profileIssue } from './issue.ts';
import { isBelowNames, nodeAt } from './key-tree.ts';
import { crossKeyIssues } from './cross-key-rules.ts';
import { withValuesOfOtherKeys } from './retired.ts';
import { sectionIssues } from './section-checks.ts';

/** Maximum number of unknown keys reported for each section. */
const UNKNOWN_MAX = 20;
export const NAMES_WANTED = {
  word: 'up to 64 letters, digits, - and _, starting with a letter',
  topic: 'up to 200 characters without + and #',
  pattern: 'up to 1000 characters',
};

export type CheckedSource = Readonly<{ values: unknown; issues: readonly ProfileIssue[] }>;

let schema: z.ZodMiniType | undefined;

/** If `issues` is empty, `values` has the form of `profileOptions`. */
export function checkSource(source: ProfileSource): CheckedSource {
  if (!source.isReadable) return { values: null, issues: source.issues };
  schema ??= schemaOf(profileOptions);
  const parsed = schema.safeParse(withValuesOfOtherKeys(source.values));
  const excess = parsed.success ? [] : excessIssues(source);
  const issues = [
    ...source.issues,
    ...excess,
    ...(parsed.error?.issues ?? [])
      .filter(({ path }) => !excess.some(({ key = '' }) => `${path.join('.')}.`.startsWith(`${key}.`)))
      .flatMap((issue) => schemaIssues(source, issue)),
    ...crossKeyIssues(source),
    ...sectionIssues(source),
  ];
  return { values: parsed.data, issues };
}

/** The values in a section with too many names are not read, so only its limit is reported. */
const excessIssues = (source: ProfileSource): ProfileIssue[] =>
  profileKeysOf(source.values).flatMap(({ path, key, option }) => {
    const names = valueAt(source.values, path);
    const count = isRecord(names) ? Object.keys(names).length : 0;
    if (option.kind !== 'named' || count <= option.countMax) return [];
    const text = profileErrors.LS_PROFILE_VALUE(key, `${count} entries`, `at most ${option.countMax}`);
    return [profileIssue(source.where(path, 'key'), 'LS_PROFILE_VALUE', text, key)];
  });

function schemaIssues(source: ProfileSource, issue: z.core.$ZodIssue): ProfileIssue[] {
  // An error within a list is reported for its item.
  const inList = issue.path.findIndex((name) => typeof name === 'number');
  const path = (inList === -1 ? issue.path : issue.path.slice(0, inList)).map(String);
  const itemPath = Array.isArray(valueAt(source.values, path)) ? issue.path.map(String) : path;
  if (issue.code === 'unrecognized_keys') return unknownKeys(source, path, issue.keys);
  const key = path.join('.');
  if (source.reportedKeys.has(key)) return [];
  if (issue.code === 'invalid_key') {
    const named = nodeAt(path.slice(0, -1));
    const names = named !== null && isOption(named) && named.kind === 'named' ? named.names : 'word';
    const text = profileErrors.LS_PROFILE_VALUE(key, 'that name', NAMES_WANTED[names]);
    return [profileIssue(source.where(path, 'key'), 'LS_PROFILE_VALUE', text, key)];
  }
  const node = nodeAt(path);
  const found = valueAt(source.values, itemPath);
  if (node !== null && isOption(node) && node.kind === 'list' && issue.code === 'too_big') {
    const count = Array.isArray(found) ? found.length : 0;
    const text = profileErrors.LS_PROFILE_VALUE(key, `a list of ${count}`, `at most ${node.countMax}`);
    return [profileIssue(source.where(path, 'key'), 'LS_PROFILE_VALUE', text, key)];
  }
  const wanted =
    node === null || !isOption(node)
      ? 'a section with keys'
      : node.kind === 'list' && itemPath !== path && isRecord(found)
        ? `${node.of}: put it in quotes if the colon is part of it`
        : expectedText(node);
  if (found === undefined)
    return [
      profileIssue(
        source.where(path, 'key'),
        'LS_PROFILE_MISSING',
        profileErrors.LS_PROFILE_MISSING(key, wanted),
        key,
      ),
    ];
  const where = source.where(itemPath, 'value');
  const shown =
    node !== null && isOption(node) && node.kind === 'text' && node.form === 'secret'
      ? 'something else'
      : foundText(found);
  return [profileIssue(where, 'LS_PROFILE_VALUE', profileErrors.LS_PROFILE_VALUE(key, shown, wanted), key)];
}

/** Reports unknown keys one by one, up to a limit that keeps the output readable. */
function unknownKeys(
  source: ProfileSource,
  path: readonly string[],
  names: readonly string[],
): ProfileIssue[] {
  const issues = names.slice(0, UNKNOWN_MAX).flatMap((name) => unknownKeyIssues(source, [...path, name]));
  const next = names[UNKNOWN_MAX];
  if (next === undefined) return issues;
  const text = profileErrors.LS_PROFILE_UNKNOWN(`${names.length - UNKNOWN_MAX} more`, null);
  return [...issues, profileIssue(whereGiven(source, [...path, next]), 'LS_PROFILE_UNKNOWN', text)];
}

function unknownKeyIssues(source: ProfileSource, path: readonly string[]): ProfileIssue[] {
  const key = path.join('.');
  const above = path.slice(0, -1);
  const section = nodeAt(above);
  const name = path.at(-1) ?? '';
  const near = (): string | null => {
    // The user wrote a key with dots, as the manual does.
    if (name.includes('.') && nodeAt(key.split('.')) !== null) return key;
    // Below names that operators choose, only the keys of that section can be meant.
    if (section !== null && !isOption(section) && isBelowNames(above)) {
      const own = nearestKey(name, Object.keys(section));
      return own === null ? null : [...above, own].join('.');
    }
    const known = [...profileKeys().map((leaf) => leaf.key), ...Object.keys(profileOptions)];
    // A key that belongs in a section is best found by its own name, wherever it is.
    return nearestKey(key, known) ?? profileKeys().find((leaf) => leaf.path.at(-1) === name)?.key ?? null;
  };
  return [
    profileIssue(
      whereGiven(source, path),
      'LS_PROFILE_UNKNOWN',
      profileErrors.LS_PROFILE_UNKNOWN(key, near()),
    ),
  ];
}

/** `--set a.b=1` may have created a section `a` that the file doesn't contain. */
function whereGiven(source: ProfileSource, path: readonly string[]): string {
  const value = valueAt(source.values, path);
  const [below] = isRecord(value) ? Object.keys(value) : [];
  return source.where(below === undefined ? path : [...path, below], 'key');
}
