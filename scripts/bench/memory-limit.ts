/** Limits the memory of a server, including its child processes and the files that it has in the system's cache. Needs root. */
import { mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sleep } from './session.ts';

/** Returns the start of a command line. Call it before the server is created, so that the limit is removed after the server. */
export function memoryLimit(
  session: Readonly<{ closeLater: (close: () => Promise<void>) => unknown }>,
  mib: number,
): string[] {
  // Only version 1 of cgroups has such a line.
  const own = /:memory:(.*)/.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  if (own === undefined) return ['systemd-run', '--scope', '--quiet', `--property=MemoryMax=${mib}M`];
  const group = mkdtempSync(join('/sys/fs/cgroup/memory', own, 'lockstep-'));
  const processes = join(group, 'cgroup.procs');
  session.closeLater(async () => {
    while (readFileSync(processes, 'utf8') !== '') await sleep(100);
    rmdirSync(group);
  });
  writeFileSync(join(group, 'memory.limit_in_bytes'), `${mib}M`);
  return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', processes];
}
