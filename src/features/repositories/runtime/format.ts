/** Formats paths and states for people. */
import { pluralText } from '../../../base/index.ts';
import type { SyncKind } from '../options.ts';

const NAMED_MAX = 5;
export function pathsText(paths: readonly string[]): string {
  const more = paths.length > NAMED_MAX ? `, and ${paths.length - NAMED_MAX} more` : '';
  return `${paths.slice(0, NAMED_MAX).join(', ')}${more}`;
}

const fullSyncHint = (name: string): string =>
  `\`lockstep repository sync ${name} --whole\` makes both directories identical`;

/** The state of a directory in which nothing is left to do. `count`: number of files that differ from the last copy. */
export function syncStateText(name: string, sync: SyncKind, count: number): string {
  const files = pluralText(count, 'file');
  if (sync === 'full')
    return count === 0 ? 'is in sync on both servers' : `differs from the list in ${files}`;
  if (count === 0) return 'is unchanged since the last copy';
  return `differs from the last copy in ${files}. With \`sync: ${sync}\`, differences are kept; ${fullSyncHint(name)}`;
}

/** The state of a directory that was never copied, and from which nothing will be copied now. */
export const uncopiedText = (name: string, sync: SyncKind, path: string, other: string): string =>
  sync === 'none'
    ? `is not copied because of \`sync: none\`; ${fullSyncHint(name)}`
    : `has no files yet; files added to ${path} are copied to the ${other}`;
