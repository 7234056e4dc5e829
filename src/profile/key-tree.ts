/** Finds a key or a section in the tree of all profile keys. */
import type { OptionTree } from '../base/index.ts';
import { isOption, profileOptions, type ProfileKey } from './sections.ts';

export const isBelowNames = (path: readonly string[]): boolean =>
  path.some((_, depth) => {
    const node = nodeAt(path.slice(0, depth));
    return node !== null && isOption(node) && node.kind === 'named';
  });

export function nodeAt(path: readonly string[]): ProfileKey['option'] | OptionTree | null {
  let node: ProfileKey['option'] | OptionTree = profileOptions;
  for (const name of path) {
    if (isOption(node)) {
      if (node.kind !== 'named') return null;
      node = node.of;
      continue;
    }
    const below: ProfileKey['option'] | OptionTree | undefined = Object.hasOwn(node, name)
      ? node[name]
      : undefined;
    if (below === undefined) return null;
    node = below;
  }
  return node;
}

/** Returns null if the path leads to a section, or to nothing. */
export function optionAtPath(path: readonly string[]): ProfileKey['option'] | null {
  const found = nodeAt(path);
  return found !== null && isOption(found) ? found : null;
}

/** Returns true if a change of this key needs no restart. */
export const isLivePath = (path: readonly string[]): boolean =>
  path.some((_, depth) => optionAtPath(path.slice(0, depth + 1))?.isLive === true);

/** Returns true if a profile has keys below this one. */
export function isSection(path: readonly string[]): boolean {
  const node = nodeAt(path);
  return node !== null && (!isOption(node) || node.kind === 'named');
}
