/**
 * Prints the options for the manual's page, for `lockstep options`, and for profiles with a comment above
 * every key. All three use the same definitions.
 */
import { stringify } from 'yaml';
import {
  isOption,
  profileKeys,
  profileKeysOf,
  keysBelow,
  profileOptions,
  sectionDescriptions,
  type ProfileKey,
} from './sections.ts';
import { defaultOf, expectedText } from './describe-option.ts';
import { isRetiredKey, type AnyOption, type OptionTree } from '../base/index.ts';
import { isLivePath, nodeAt } from './key-tree.ts';
import { isRecord, put, valueAt } from './parse-yaml.ts';
import { SHIPPED_SECRET } from './cross-key-rules.ts';
import { isSecret } from './pair-rules.ts';
import { redactCredentials } from './redact.ts';
import { optionValueText } from './value-text.ts';
import { foreignKind } from './lock.ts';

const WIDTH = 100;

/** `docs/reference/options.md`. */
export function optionsManual(): string {
  const rows = profileKeys()
    .flatMap(withNamed)
    .map(
      ({ key, path, option }) =>
        `| \`${key}\` | ${cell(option.meaning)} | ${cell(expectedText(option))} | ${defaultCell(option)} | ${isLivePath(path) ? 'no' : 'yes'} | ${relationCell(option)} |`,
    );
  return [
    '# Options',
    '',
    'All keys of a profile. `npx tsx scripts/docs.ts` generates this page from the options in `src/**/options.ts`; edit them there.',
    'Relative paths start at `LOCKSTEP_HOME` (default: `run/` in the project directory). Sizes are in bytes or have a unit, for example `64 MiB`. Times may have a unit too, for example `5 s`.',
    'To change a key for one run only, use `--set`, for example `--set timing.pingInterval=250`.',
    '',
    'The column "restart" shows whether a change needs one. Otherwise [`lockstep apply`](../operate/apply.md) takes it into effect at once.',
    "The last column shows what the value must match in the other server's profile. `lockstep profiles check` compares the two.",
    '',
    '| key | meaning | value | default | restart | other profile |',
    '|---|---|---|---|---|---|',
    ...rows,
    '',
  ].join('\n');
}

/** Adds the options below each name that operators choose. Leaves out retired keys. */
function withNamed(leaf: ProfileKey): ProfileKey[] {
  const { key, option } = leaf;
  if (isRetiredKey(key)) return [];
  if (option.kind !== 'named') return [leaf];
  const path = [...leaf.path, '<name>'];
  const below = isOption(option.of)
    ? [{ path, key: path.join('.'), option: option.of }]
    : keysBelow(option.of, path);
  return [leaf, ...below.flatMap(withNamed)];
}

export const optionRows = () =>
  profileKeys()
    .flatMap(withNamed)
    .map(({ key, path, option }) => ({
      key,
      meaning: describeOption(option),
      needsRestart: !isLivePath(path),
    }));

/** The output of `lockstep options`. */
export const optionsText = (): string =>
  optionRows()
    .map(({ key, meaning, needsRestart }) =>
      [key, ...wrap(`${meaning} A change needs ${needsRestart ? 'a' : 'no'} restart.`, '    ')].join('\n'),
    )
    .join('\n\n');

/** Returns a profile with every key and its comment: the checked values in `given`, and defaults for the rest. */
export function fullProfileText(title: string, given: unknown): string {
  const head = wrap(
    `${title} Relative paths start at LOCKSTEP_HOME (default: run/ in the project directory).`,
    '# ',
  );
  return `${[...head, ...sectionLines(profileOptions, [], withUnits(given))].join('\n')}\n`;
}

/**
 * Returns a profile that contains only the values in `given`, each with its comment. The others have their
 * defaults.
 */
export function shortProfileText(title: string, given: unknown): string {
  const head = wrap(
    `${title} All other keys have their defaults; \`lockstep options\` lists them. Relative paths start at LOCKSTEP_HOME, which is set in server.env.`,
    '# ',
  );
  return `${[...head, ...sectionLines(profileOptions, [], withUnits(given), true)].join('\n')}\n`;
}

/** Returns a copy in which times and sizes have a unit. */
const withUnits = (given: unknown): unknown =>
  mapValues(given, ({ option }, value) =>
    option.kind === 'number' &&
    typeof value === 'number' &&
    value !== 0 &&
    option.unit !== 'port' &&
    option.unit !== 'count'
      ? optionValueText(option, value)
      : value,
  );

/** Returns a copy without secrets. Each is replaced by a list, so that no server starts with the placeholder. */
export const withoutSecrets = (given: unknown): unknown =>
  mapValues(given, ({ path, option }, value) => {
    if (typeof value !== 'string' || value === '' || value === SHIPPED_SECRET) return value;
    const grantsAccess = path[0] === 'forwards' && redactCredentials(value) !== value;
    return isSecret(option) || grantsAccess ? ['hidden'] : value;
  });

function mapValues(given: unknown, change: (leaf: ProfileKey, value: unknown) => unknown): unknown {
  const copy = structuredClone(given);
  for (const leaf of profileKeysOf(copy)) {
    const value = valueAt(copy, leaf.path);
    if (value !== undefined && isRecord(copy)) put(copy, leaf.path, change(leaf, value));
  }
  return copy;
}

/** Returns the lines above a key or a section, without their indentation. */
export function commentLines(path: readonly string[]): string[] {
  const node = nodeAt(path);
  const text = node !== null && isOption(node) ? describeOption(node) : sectionDescriptions[path.join('.')];
  const lines = text === undefined ? [] : wrap(text, `${'  '.repeat(path.length - 1)}# `);
  return [...(path.length === 1 ? [''] : []), ...lines.map((line) => line.trimStart())];
}

function sectionLines(tree: OptionTree, above: readonly string[], given: unknown, isShort = false): string[] {
  const indent = '  '.repeat(above.length);
  return Object.entries(tree).flatMap(([name, node]) => {
    const path = [...above, name];
    const isOptional = isShort || foreignKind(path, given) !== null || isRetiredKey(path.join('.'));
    if (isOptional && valueAt(given, path) === undefined) return [];
    if (isOption(node) && (node.kind === 'named' || node.kind === 'list')) {
      const value = valueAt(given, path) ?? (node.kind === 'named' ? {} : []);
      const written = stringify({ [name]: value }, { lineWidth: 0 }).trimEnd();
      const gap = above.length === 0 ? [''] : [];
      return [
        ...gap,
        ...wrap(describeOption(node), `${indent}# `),
        ...written.split('\n').map((line) => `${indent}${line}`),
      ];
    }
    if (isOption(node)) {
      const written = oneLine(node, valueAt(given, path) ?? defaultOf(node) ?? '');
      const gap = above.length === 0 ? [''] : [];
      return [...gap, ...wrap(describeOption(node), `${indent}# `), `${indent}${name}: ${written}`];
    }
    const heading = above.length === 0 ? ['', ...wrap(sectionDescriptions[name] ?? '', '# ')] : [];
    return [...heading, `${indent}${name}:`, ...sectionLines(node, path, given, isShort)];
  });
}

function oneLine(option: AnyOption, value: unknown): string {
  if (Array.isArray(value)) return `[${value.join(', ')}]`;
  if (typeof value !== 'string' || /\p{Cc}/u.test(value)) return JSON.stringify(value);
  return option.kind === 'text' || value === '' ? stringify(value, { lineWidth: 0 }).trim() : value;
}

/**
 * Describes an option in one paragraph: its meaning, unit and range, its default, and its relation to the
 * other profile.
 */
function describeOption(option: AnyOption): string {
  const defaultValue = defaultOf(option);
  const defaultText =
    defaultValue === null
      ? 'Required.'
      : defaultValue === ''
        ? 'Default: empty.'
        : `Default: ${defaultValue}.`;
  return `${option.meaning} ${capital(expectedText(option))}. ${defaultText}${describeRelation(option)}`;
}

function describeRelation(option: AnyOption): string {
  const { relation } = option;
  if (relation === 'own') return '';
  if (relation === 'names') return ' Must have the same names on both servers.';
  return relation === 'same'
    ? ` Must be the same on both servers${hasOwnFiles(option) ? ', except for the paths of files' : ''}.`
    : ` Must match the other server's ${relation.crosses}.`;
}

function relationCell(option: AnyOption): string {
  const { relation } = option;
  if (typeof relation !== 'string') return `\`${relation.crosses}\``;
  const same = hasOwnFiles(option) ? 'the same, except for the paths of files' : 'the same';
  return { own: '', same, names: 'the same names' }[relation];
}

const hasOwnFiles = (option: AnyOption): boolean => option.kind === 'named' && option.hasOwnFiles;

const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
const cell = (text: string): string => text.replaceAll('|', '\\|');
const defaultCell = (option: AnyOption): string => {
  const defaultValue = defaultOf(option);
  return defaultValue === null
    ? 'required'
    : defaultValue === ''
      ? 'empty'
      : `\`${defaultValue.replaceAll('\n', '\\n')}\``;
};

function wrap(text: string, indent: string): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(/\s+/)) {
    if (line !== '' && indent.length + line.length + 1 + word.length > WIDTH) {
      lines.push(indent + line);
      line = '';
    }
    line += line === '' ? word : ` ${word}`;
  }
  return line === '' ? lines : [...lines, indent + line];
}
