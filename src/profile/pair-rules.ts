/**
 * Applies the rules between the two profiles of a pair, key by key. Each option defines how it must relate to the
 * other profile. Only hosts and listeners have special treatment here.
 */
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import type { AnyOption, OptionTree } from '../base/index.ts';
import { isLoopbackHost } from './host.ts';
import { isOption, profileKeys, type ProfileKey, type Profile } from './sections.ts';
import { foreignKind } from './lock.ts';
import { counterpart } from './describe-option.ts';
import { isRecord, valueAt } from './parse-yaml.ts';

/**
 * Values as a server uses them: with defaults, sizes in bytes and absolute paths. Lists and named things are
 * represented by a digest. Missing values are not compared.
 */
export type EffectiveValues = Readonly<Record<string, unknown>>;

export type PairMismatch = Readonly<{
  leaf: ProfileKey;
  /** The corresponding key in the other profile. */
  there: ProfileKey;
  mine: unknown;
  theirs: unknown;
}>;

/** Contains no secrets, so it may be sent to the other server. */
export const effectiveValuesOf = (profile: Profile): EffectiveValues =>
  Object.fromEntries(
    profileKeys()
      .filter(({ option }) => !isSecret(option))
      .filter(({ path }) => foreignKind(path, profile) === null)
      .map(({ key, path, option }) => [key, effectiveValue(option, valueAt(profile, path))]),
  );

export function effectiveValue(option: AnyOption, value: unknown): unknown {
  if (option.relation === 'names') return namesIn(option, value);
  if (!isCollection(option)) return value;
  const compared = option.kind === 'named' && option.hasOwnFiles ? withoutPaths(option, value) : value;
  return createHash('sha256')
    .update(JSON.stringify(sorted(compared)))
    .digest('hex');
}

/** Returns the same values, but reduces each file to whether it is set. */
function withoutPaths(node: AnyOption | OptionTree | undefined, value: unknown): unknown {
  if (node === undefined) return value;
  if (!isOption(node) || node.kind === 'named') {
    if (!isRecord(value)) return value;
    const below = Object.entries(value).map(([name, one]) => [
      name,
      withoutPaths(isOption(node) ? node.of : node[name], one),
    ]);
    return Object.fromEntries(below.filter(([, one]) => one !== undefined));
  }
  if (node.kind !== 'text' || node.form !== 'path') return value;
  return value === '' ? undefined : 'a file';
}

/**
 * Returns text like `office (kind mqtts, topicPrefix office/), yard`: each name, with the values below it
 * that must be the same and are not the default.
 */
function namesIn(option: AnyOption, value: unknown): string {
  if (option.kind !== 'named' || isOption(option.of) || !isRecord(value)) return 'none';
  const shared = Object.entries(option.of).filter(
    ([, below]) => isOption(below) && below.relation === 'same',
  );
  const texts = Object.entries(value).map(([name, given]) => {
    const settings = shared.flatMap(([key, below]) => {
      const one = valueAt(given, [key]);
      return one === undefined || one === below.default
        ? []
        : [`${key} ${typeof one === 'string' ? one : JSON.stringify(one)}`];
    });
    return settings.length === 0 ? name : `${name} (${settings.join(', ')})`;
  });
  return texts.sort().join(', ') || 'none';
}

/** Returns the values in `mine` that don't match those in `theirs`. */
export const pairMismatches = (mine: EffectiveValues, theirs: EffectiveValues): PairMismatch[] =>
  profileKeys().flatMap((leaf) => {
    const { key, option } = leaf;
    const there = profileKeys().find((other) => other.key === counterpart(key, option.relation));
    if (there === undefined || !isUsed(there, theirs)) return [];
    const [here, other] = [mine[key], theirs[there.key]];
    // A missing value is either reported separately or unknown to the other server's release.
    return here === undefined || other === undefined || valuesMatch(key, here, other)
      ? []
      : [{ leaf, there, mine: here, theirs: other }];
  });

export const isCollection = ({ kind, relation }: AnyOption): boolean =>
  (kind === 'named' || kind === 'list') && relation !== 'names';
export const isSecret = (option: AnyOption): boolean => option.kind === 'text' && option.form === 'secret';

/** Sorts keys, because their order has no meaning. */
const sorted = (value: unknown): unknown =>
  Array.isArray(value)
    ? value.map(sorted)
    : isRecord(value)
      ? Object.fromEntries(
          Object.entries(value)
            .sort(([a], [b]) => (a < b ? -1 : 1))
            .map(([name, below]) => [name, sorted(below)]),
        )
      : value;

/** Returns false for a disabled listener, which has no port. */
function isUsed({ path }: ProfileKey, values: EffectiveValues): boolean {
  if (path[0] !== 'listeners' || path.at(-1) === 'enabled') return true;
  return (values[[...path.slice(0, -1), 'enabled'].join('.')] ?? true) === true;
}

/**
 * Returns false only for hosts that certainly don't match: a name may stand for any address, and a server
 * that listens on every address has them all.
 */
function valuesMatch(key: string, mine: unknown, theirs: unknown): boolean {
  if (mine === theirs || !key.endsWith('.host')) return mine === theirs;
  if (typeof mine !== 'string' || typeof theirs !== 'string') return false;
  if (isLoopbackHost(theirs) !== isLoopbackHost(mine)) return theirs === '0.0.0.0' || theirs === '::';
  return isIP(mine) !== isIP(theirs) || isIP(mine) === 0 || theirs === '0.0.0.0' || theirs === '::';
}
