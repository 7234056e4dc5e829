/**
 * Represents an unlimited number of versions with few numbers. The rules only compare versions, check whether
 * they are odd or even, and choose the next one as the lowest of its kind above everything in both blocks. So
 * the versions of a whole world can be renumbered if their order and kind stay the same, and for those above
 * the highest one on the share, also their distance to it. Both worlds then behave in the same way, except
 * for these numbers. (The highest version on the share never decreases, and every new one is above it, so no
 * version ever appears in the gaps below.) If a clause is left out, this may not be true, and nothing is
 * renumbered.
 */
import { assert, required } from '../../../base/index.ts';
import type { Share } from './world.ts';
import { readBlock } from './share.ts';

/** Bit n stands for version n. */
export type VersionSet = number;
const VERSION_MAX = 30;

const sets = new WeakMap<object, VersionSet>();

/** Returns all versions anywhere inside a value. */
export function versionsIn(value: object): VersionSet {
  const known = sets.get(value);
  if (known !== undefined) return known;
  let found = 0;
  for (const key in value) {
    const inside: unknown = (value as Record<string, unknown>)[key];
    if (typeof inside === 'object' && inside !== null) found |= versionsIn(inside);
    else if (typeof inside === 'number' && isVersion(key, value)) {
      assert(inside <= VERSION_MAX, `version ${inside}: too many at once`);
      if (inside > 0) found |= 1 << inside;
    }
  }
  sets.set(value, found);
  return found;
}

/** `number` is a version in the state of a record write, and a session number elsewhere. */
const isVersion = (key: string, value: object): boolean =>
  key === 'version' ||
  key === 'announced' ||
  key === 'replaces' ||
  key === 'above' ||
  (key === 'number' && 'replaces' in value);

/** Returns the highest version on the share, which determines the next one. */
export function highestOn(share: Share): number {
  const blocks = [readBlock(share.primary), readBlock(share.secondary)];
  return Math.max(0, ...blocks.map((block) => (block.kind === 'good' ? block.announced : 0)));
}

/** Returns the new number for each old one; null if every version already has the lowest possible number. */
export type Renaming = readonly number[] | null;

export function renamingOf(versions: VersionSet, highest: number): Renaming {
  const names: number[] = [0];
  let last = 0;
  let highestNow = 0;
  let isSame = true;
  for (let version = 1; version <= VERSION_MAX; version += 1) {
    if ((versions & (1 << version)) === 0) continue;
    const isAbove = version > highest;
    // Uses the lowest number of its kind above the previous one.
    const next = (last + 1) % 2 === version % 2 ? last + 1 : last + 2;
    const name = isAbove ? highestNow + (version - highest) : next;
    if (!isAbove) last = name;
    if (version === highest) highestNow = name;
    assert(version <= highest + 2, `version ${version} is out of the reach of ${highest}`);
    names[version] = name;
    if (name !== version) isSame = false;
  }
  return isSame ? null : names;
}

/** Returns a value with new version numbers; the same object if none of them changes. */
export class Renamer {
  readonly #names: readonly number[];
  readonly #known = new WeakMap<object, object>();

  constructor(names: readonly number[]) {
    this.#names = names;
  }

  of<T>(value: T): T {
    if (typeof value !== 'object' || value === null || versionsIn(value) === 0) return value;
    const known = this.#known.get(value);
    // The result has the same shape as the value.
    if (known !== undefined) return known as T;
    const made: Record<string, unknown> | unknown[] = Array.isArray(value) ? [] : {};
    for (const key in value) {
      const inside: unknown = value[key];
      const named =
        typeof inside === 'number' && isVersion(key, value)
          ? required(this.#names[inside], `a name for version ${inside}`)
          : this.of(inside);
      (made as Record<string, unknown>)[key] = named;
    }
    this.#known.set(value, made);
    return made as T;
  }
}
