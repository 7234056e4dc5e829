/** The options that limit a size, a length or a count. `*` stands for a name that operators choose. */
import type { AnyOption } from '../../../src/base/index.ts';
import { isOption, keysBelow, profileKeys, type ProfileKey } from '../../../src/profile/sections.ts';

function withNamed({ path, key, option }: ProfileKey): [string, AnyOption][] {
  const below = option.kind === 'named' && !isOption(option.of) ? keysBelow(option.of, [...path, '*']) : [];
  return [[key, option], ...below.flatMap(withNamed)];
}

const isLimit = (option: AnyOption): boolean =>
  'countMax' in option || (option.kind === 'number' && ['bytes', 'count'].includes(option.unit));

export const ALL_OPTIONS = new Map(profileKeys().flatMap(withNamed));

export const LIMIT_OPTIONS = new Map([...ALL_OPTIONS].filter(([, option]) => isLimit(option)));

/** Returns the highest value of a number, or the most items of a list. */
export function maxOf(key: string): number {
  const option = LIMIT_OPTIONS.get(key);
  return option.max ?? option.countMax;
}
