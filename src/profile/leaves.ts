/**
 * Lists the values of a profile key as leaves, which two servers can compare and exchange. A key such as `queues` has
 * a leaf for each name, and one for each value below it that is not the default.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { isRetiredValue, type AnyOption, type OptionTree } from '../base/index.ts';
import { valueAt } from './parse-yaml.ts';
import { isOption, type ProfileKey } from './sections.ts';
import { optionAtPath } from './key-tree.ts';
import type { ProfileSnapshot } from './snapshot.ts';

/** `value`: null for a name that has options below it. A path of a file is as it was typed. */
export type Leaf = Readonly<{ path: readonly string[]; value: unknown }>;

/** The order of its names has a meaning. */
export const ORDERED_KEY = 'services';

export const leafId = ({ path }: Pick<Leaf, 'path'>): string => JSON.stringify(path);

export const isShared = ({ relation }: AnyOption): boolean => relation === 'same' || relation === 'names';

/** `hasPatterns`: with `queueSettings`, a default that is written out overrides a pattern, so it is a leaf. */
export function leavesOf(
  { profile, written }: ProfileSnapshot,
  key: ProfileKey,
  hasPatterns = Object.keys(profile.queueSettings).length > 0,
): Leaf[] {
  const below = (node: AnyOption | OptionTree, path: readonly string[], isKept: boolean): Leaf[] => {
    if (!isOption(node))
      return Object.entries(node).flatMap(([name, one]) => below(one, [...path, name], false));
    if (node.kind === 'named')
      return Object.keys(valueAt(profile, path) ?? {}).flatMap((name) => [
        ...(isOption(node.of) ? [] : [{ path: [...path, name], value: null }]),
        ...below(node.of, [...path, name], true),
      ]);
    const typed = valueAt(written, path);
    const value =
      isFile(node) || isRetiredValue(path.join('.'), typed)
        ? (typed ?? node.default)
        : valueAt(profile, path);
    if (node.isInherited === true && value === undefined) return [];
    if (node.isInherited === true && hasPatterns) return [{ path, value }];
    // A forward sends larger batches unless its profile names this key.
    const isSet = path.at(-1) === 'inFlightMax' && typed !== undefined;
    return isKept || isSet || !isDeepStrictEqual(value, node.default) ? [{ path, value }] : [];
  };
  return below(key.option, key.path, true);
}

const isFile = (option: AnyOption | null): boolean => option?.kind === 'text' && option.form === 'path';

/** Returns true for a file that both servers need, each with its own path. */
const isOwnFile = ({ option }: ProfileKey, { path }: Leaf): boolean =>
  option.kind === 'named' && option.hasOwnFiles && isFile(optionAtPath(path));

/** Returns true for a value below a shared name that each server sets for itself. */
const isOwnValue = ({ option }: ProfileKey, { path, value }: Leaf): boolean =>
  option.relation === 'names' && value !== null && optionAtPath(path)?.relation !== 'same';

/** Returns a digest that is the same on both servers if they agree. It leaves out what may differ. */
export function digestOf(key: ProfileKey, leaves: readonly Leaf[]): string {
  const lines = leaves
    .filter((leaf) => !isOwnValue(key, leaf))
    .map((leaf) => JSON.stringify([leaf.path, isOwnFile(key, leaf) ? 'a file' : leaf.value]));
  const order = key.key === ORDERED_KEY ? namesIn(leaves) : [];
  return createHash('sha256')
    .update(JSON.stringify([lines.sort(), order]))
    .digest('base64');
}

/** Returns the names in the order of the profile. */
export const namesIn = (leaves: readonly Leaf[]): string[] =>
  leaves.flatMap(({ path, value }) => (value === null ? path.slice(-1) : []));

/** Returns the other server's leaves with this server's own values. A new name gets all values of the other server. */
export function withOwnValues(key: ProfileKey, own: readonly Leaf[], theirs: readonly Leaf[]): Leaf[] {
  const mine = new Map(own.map((leaf) => [leafId(leaf), leaf]));
  const given = new Set(theirs.map(leafId));
  const nameOf = ({ path }: Leaf): string => leafId({ path: path.slice(0, key.path.length + 1) });
  return [
    ...theirs
      .filter((leaf) => !isOwnValue(key, leaf) || !mine.has(nameOf(leaf)))
      .map((leaf) => (isOwnFile(key, leaf) ? (mine.get(leafId(leaf)) ?? leaf) : leaf)),
    ...own.filter((leaf) => isOwnValue(key, leaf) && given.has(nameOf(leaf))),
  ];
}

/** `before` is missing for a leaf that was added, and `after` for one that was removed. */
export type LeafChange = Readonly<{
  path: readonly string[];
  before: Leaf | undefined;
  after: Leaf | undefined;
}>;

export function leafChanges(before: readonly Leaf[], after: readonly Leaf[]): LeafChange[] {
  const old = new Map(before.map((leaf) => [leafId(leaf), leaf]));
  const kept = new Set(after.map(leafId));
  return [
    ...before
      .filter((leaf) => !kept.has(leafId(leaf)))
      .map((leaf) => ({ before: leaf, after: undefined, ...leaf })),
    ...after
      .map((leaf) => ({ before: old.get(leafId(leaf)), after: leaf, ...leaf }))
      .filter((change) => !isDeepStrictEqual(change.before, change.after)),
  ];
}
