/** The memory limit of this process's control group. Source: cgroups(7); the kernel's admin-guide/cgroup-v2 and cgroup-v1/memory. */
import { readFileSync } from 'node:fs';
import { posix as paths } from 'node:path';
import { parseMounts } from '../../base/index.ts';
import { orNull } from './posix.ts';

/** Above `memory.high`, the kernel slows a process down so much that it looks dead. */
const LIMIT_FILES = ['memory.max', 'memory.high', 'memory.limit_in_bytes'];

const textOf = (path: string): string => orNull(() => readFileSync(path, 'utf8')) ?? '';

/** Returns the lowest limit of the group and its parents; Infinity if there is none. `read` returns '' for a missing file. */
export function controlGroupMemory(read = textOf): number {
  const groups = read('/proc/self/cgroup');
  const ofVersion1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1];
  const group = ofVersion1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  const mount = parseMounts(read('/proc/self/mountinfo')).findLast(({ type, options }) =>
    ofVersion1 === undefined ? type === 'cgroup2' : type === 'cgroup' && options.includes('memory'),
  );
  if (group === undefined || mount === undefined) return Infinity;
  // A container may have only its own part of the hierarchy mounted.
  const levels = paths.relative(mount.root, group).split('/');
  const limits = ['', ...levels].flatMap((_, depth) => {
    const directory = paths.join(mount.point, ...(levels[0] === '..' ? [] : levels.slice(0, depth)));
    // Version 1 shows even the limits of parents that are not mounted.
    const inherited = /^hierarchical_memory_limit (\d+)/m.exec(read(`${directory}/memory.stat`))?.[1];
    return [inherited, ...LIMIT_FILES.map((file) => read(`${directory}/${file}`))].map(Number);
  });
  return Math.min(...limits.filter((bytes) => bytes > 0));
}
