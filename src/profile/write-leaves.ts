/** Writes the leaves that the other server has handed over into the text of a profile. */
import { optionAtPath } from './key-tree.ts';
import { leafChanges, leavesOf, namesIn, ORDERED_KEY, withOwnValues, type Leaf } from './leaves.ts';
import { isRecord } from './parse-yaml.ts';
import { patchAt, patchText, quoted, type Patch } from './patch-text.ts';
import { profileKeys } from './sections.ts';
import type { ProfileSnapshot } from './snapshot.ts';
import { optionValueText } from './value-text.ts';

/** The leaves of some keys of a profile. */
export type LeavesByKey = Readonly<Record<string, readonly Leaf[]>>;

export type WrittenLeaves = Readonly<{
  text: string;
  /** The leaves that each key must have in the new text. */
  wanted: LeavesByKey;
}>;

/** Writes only what differs, and keeps this server's own values. `before`: the profile in `text`. */
export function writeLeaves(text: string, before: ProfileSnapshot, given: LeavesByKey): WrittenLeaves {
  const patch: Patch = { keys: new Map() };
  const wanted: Record<string, readonly Leaf[]> = {};
  const hasPatterns = (given['queueSettings'] ?? Object.keys(before.profile.queueSettings)).length > 0;
  for (const key of profileKeys()) {
    const [own, theirs] = [leavesOf(before, key, hasPatterns), given[key.key]];
    const leaves = theirs === undefined ? own : withOwnValues(key, own, theirs);
    // The other server may have patterns, beside which a default is a leaf.
    wanted[key.key] = leaves.filter((leaf) => hasPatterns || !isInheritedDefault(leaf));
    for (const { path, after } of leafChanges(own, leaves)) {
      // The last release refuses this key, even if it is empty.
      const isGone = after === undefined || (key.key === 'pair.otherSecret' && after.value === '');
      const value = isGone ? null : after.value === null ? { keys: new Map() } : yamlOf(after);
      patchAt(patch, path.slice(0, -1))?.keys.set(path.at(-1) ?? '', value);
    }
    const ordered =
      key.key === ORDERED_KEY && theirs !== undefined && leaves.length > 0 ? patchAt(patch, key.path) : null;
    if (ordered !== null) ordered.order = namesIn(leaves);
  }
  return { text: patch.keys.size === 0 ? text : patchText(text, patch), wanted };
}

function isInheritedDefault({ path, value }: Leaf): boolean {
  const option = optionAtPath(path);
  return option?.isInherited === true && option.default === value;
}

function yamlOf({ path, value }: Leaf): string {
  const option = optionAtPath(path);
  return option?.kind === 'number' ? optionValueText(option, value) : plainYaml(value);
}

export function plainYaml(value: unknown): string {
  if (typeof value === 'string') return quoted(value);
  if (Array.isArray(value)) return `[${value.map(plainYaml).join(', ')}]`;
  if (!isRecord(value)) return JSON.stringify(value);
  if ('anyOf' in value) return plainYaml(value['anyOf']);
  return `{ ${Object.entries(value)
    .map(([name, below]) => `${quoted(name)}: ${plainYaml(below)}`)
    .join(', ')} }`;
}
