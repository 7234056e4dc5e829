/** The memory of this process and of its control group. Source: cgroups(7), proc(5); the kernel's admin-guide/cgroup-v2 and cgroup-v1/memory. */
import { readFileSync } from 'node:fs';
import { posix as paths } from 'node:path';
import { parseMounts } from '../../base/index.ts';
import type { GroupMemory } from './platform.ts';
import { orNull } from './posix.ts';

/** Above `memory.high`, the kernel slows a process down so much that it looks dead. */
const LIMIT_FILES = ['memory.max', 'memory.high', 'memory.limit_in_bytes'];

const textOf = (path: string): string => orNull(() => readFileSync(path, 'utf8')) ?? '';

/** Adds up the lines with these names; null if there is none. */
function sumOf(text: string, names: RegExp): number | null {
  const found = [...text.matchAll(names)];
  return found.length === 0 ? null : found.reduce((sum, [, number]) => sum + Number(number), 0);
}

/** Returns null if the file can't be read, as at the limit for open files. */
export function processMemory(read = textOf): number | null {
  const kib = sumOf(read('/proc/self/status'), /^(?:RssAnon|RssShmem|VmSwap):\s+(\d+)/gm);
  return kib === null ? null : kib * 1024;
}

/** Returns the group, or that of its parents, with the lowest limit; null if none has one. `read` returns '' for a missing file. */
export function controlGroupMemory(read = textOf): GroupMemory | null {
  const groups = read('/proc/self/cgroup');
  const ofVersion1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1];
  const group = ofVersion1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  const mount = parseMounts(read('/proc/self/mountinfo')).findLast(({ type, options }) =>
    ofVersion1 === undefined ? type === 'cgroup2' : type === 'cgroup' && options.includes('memory'),
  );
  if (group === undefined || mount === undefined) return null;
  // A container may have only its own part of the hierarchy mounted.
  const levels = paths.relative(mount.root, group).split('/');
  const limited = ['', ...levels].map((_, depth) => {
    const directory = paths.join(mount.point, ...(levels[0] === '..' ? [] : levels.slice(0, depth)));
    // Version 1 shows even the limits of parents that are not mounted.
    const inherited = /^hierarchical_memory_limit (\d+)/m.exec(read(`${directory}/memory.stat`))?.[1];
    const limits = [inherited, ...LIMIT_FILES.map((file) => read(`${directory}/${file}`))].map(Number);
    return { directory, limit: Math.min(...limits.filter((bytes) => bytes > 0)) };
  });
  const { directory, limit } = limited.reduce((lowest, one) => (one.limit < lowest.limit ? one : lowest));
  const names =
    ofVersion1 === undefined
      ? /^(?:anon|shmem|sock|slab_unreclaimable|kernel_stack|pagetables) (\d+)/gm
      : /^total_(?:rss|shmem) (\d+)/gm;
  return limit === Infinity
    ? null
    : { limit, unreclaimable: () => sumOf(read(`${directory}/memory.stat`), names) };
}
