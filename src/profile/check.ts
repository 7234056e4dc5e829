/**
 * Checks a profile as written: first every key, type and limit, using the options' schemas, then the
 * conditions between keys. It reports all errors at once, each with its place. It reads no files except
 * through its arguments.
 */
import type * as z from 'zod/mini';
import { profileFaults, type ProfileFault } from './faults.ts';
import { schemaOf } from './schema-of-options.ts';
import { isOption, leaves, profileOptions } from './keys.ts';
import { type ProfileSource } from './source.ts';
import { isRecord, valueAt } from './yaml-text.ts';
import { nearest, wantedOf } from './words.ts';
import { foundText, fault } from './issue.ts';
import { isBelowNames, nodeAt } from './key-tree.ts';
import { crossKeyIssues } from './cross-key-rules.ts';
import { sectionIssues } from './section-checks.ts';

/** Maximum number of unknown keys reported for each section. */
const UNKNOWN_MAX = 20;
const NAMES_WANTED = {
  word: 'up to 64 letters, digits, - and _, starting with a letter',
  topic: 'up to 200 characters without + and #',
};

export type Checked = Readonly<{ values: unknown; faults: readonly ProfileFault[] }>;

let schema: z.ZodMiniType | undefined;

/** If `faults` is empty, `values` has the form of `profileOptions`. */
export function checkSource(source: ProfileSource): Checked {
  if (!source.isReadable) return { values: null, faults: source.faults };
  schema ??= schemaOf(profileOptions);
  const parsed = schema.safeParse(source.values);
  const faults = [
    ...source.faults,
    ...(parsed.error?.issues ?? []).flatMap((issue) => issueFaults(source, issue)),
    ...crossKeyIssues(source),
    ...sectionIssues(source),
  ];
  return { values: parsed.data, faults };
}

function issueFaults(source: ProfileSource, issue: z.core.$ZodIssue): ProfileFault[] {
  // An error within a list is reported for its item.
  const inList = issue.path.findIndex((name) => typeof name === 'number');
  const path = (inList === -1 ? issue.path : issue.path.slice(0, inList)).map(String);
  const place = Array.isArray(valueAt(source.values, path)) ? issue.path.map(String) : path;
  if (issue.code === 'unrecognized_keys') return unknownKeys(source, path, issue.keys);
  const key = path.join('.');
  if (source.judged.has(key)) return [];
  if (issue.code === 'invalid_key') {
    const named = nodeAt(path.slice(0, -1));
    const isTopic = named !== null && isOption(named) && named.kind === 'named' && named.names === 'topic';
    const text = profileFaults.LS_PROFILE_VALUE(key, 'that name', NAMES_WANTED[isTopic ? 'topic' : 'word']);
    return [fault(source.where(path, 'key'), 'LS_PROFILE_VALUE', text, key)];
  }
  const node = nodeAt(path);
  const found = valueAt(source.values, place);
  if (node !== null && isOption(node) && node.kind === 'list' && issue.code === 'too_big') {
    const count = Array.isArray(found) ? found.length : 0;
    const text = profileFaults.LS_PROFILE_VALUE(key, `a list of ${count}`, `at most ${node.countMax}`);
    return [fault(source.where(path, 'key'), 'LS_PROFILE_VALUE', text, key)];
  }
  const wanted =
    node === null || !isOption(node)
      ? 'a section with keys'
      : node.kind === 'list' && place !== path && isRecord(found)
        ? `${node.of}: put it in quotes if the colon is part of it`
        : wantedOf(node);
  if (found === undefined)
    return [
      fault(
        source.where(path, 'key'),
        'LS_PROFILE_MISSING',
        profileFaults.LS_PROFILE_MISSING(key, wanted),
        key,
      ),
    ];
  const where = source.where(place, 'value');
  const shown =
    node !== null && isOption(node) && node.kind === 'text' && node.form === 'secret'
      ? 'something else'
      : foundText(found);
  return [fault(where, 'LS_PROFILE_VALUE', profileFaults.LS_PROFILE_VALUE(key, shown, wanted), key)];
}

/** Reports unknown keys one by one, up to a limit that keeps the output readable. */
function unknownKeys(
  source: ProfileSource,
  path: readonly string[],
  names: readonly string[],
): ProfileFault[] {
  const faults = names.slice(0, UNKNOWN_MAX).flatMap((name) => unknownFaults(source, [...path, name]));
  const next = names[UNKNOWN_MAX];
  if (next === undefined) return faults;
  const text = profileFaults.LS_PROFILE_UNKNOWN(`${names.length - UNKNOWN_MAX} more`, null);
  return [...faults, fault(whereGiven(source, [...path, next]), 'LS_PROFILE_UNKNOWN', text)];
}

function unknownFaults(source: ProfileSource, path: readonly string[]): ProfileFault[] {
  const key = path.join('.');
  const above = path.slice(0, -1);
  const section = nodeAt(above);
  const name = path.at(-1) ?? '';
  const near = (): string | null => {
    // The user wrote a key with dots, as the manual does.
    if (name.includes('.') && nodeAt(key.split('.')) !== null) return key;
    // Below names that operators choose, only the keys of that section can be meant.
    if (section !== null && !isOption(section) && isBelowNames(above)) {
      const own = nearest(name, Object.keys(section));
      return own === null ? null : [...above, own].join('.');
    }
    const known = [...leaves().map((leaf) => leaf.key), ...Object.keys(profileOptions)];
    // A key that belongs in a section is best found by its own name, wherever it is.
    return nearest(key, known) ?? leaves().find((leaf) => leaf.path.at(-1) === name)?.key ?? null;
  };
  return [
    fault(whereGiven(source, path), 'LS_PROFILE_UNKNOWN', profileFaults.LS_PROFILE_UNKNOWN(key, near())),
  ];
}

/** `--set a.b=1` may have created a section `a` that the file doesn't contain. */
function whereGiven(source: ProfileSource, path: readonly string[]): string {
  const value = valueAt(source.values, path);
  const [below] = isRecord(value) ? Object.keys(value) : [];
  return source.where(below === undefined ? path : [...path, below], 'key');
}
