/** Samples processes with Linux's `perf`, which also sees the kernel and all threads, and only counts CPU time. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { unbundled } from './unbundled.ts';

/** Makes V8 write the names of its functions to the file of `namesOf`. */
export const PERF_FLAGS = ['--perf-basic-prof', '--no-logfile-per-isolate', '--logfile=/dev/null'] as const;
export const namesOf = (pid: number): string => `/tmp/perf-${pid}.map`;

export const OWNERS = ['kernel', 'Node and libraries', 'garbage and compiler', 'Lockstep'] as const;

/** `owner`: whose code was running. `task`: the innermost JavaScript function, or else what the thread was doing. */
export type Tick = Readonly<{ pid: number; owner: (typeof OWNERS)[number]; task: string }>;

/** Starts sampling. Returns a function that stops it and returns the samples. */
export function sample(pids: readonly number[], file: string): () => Promise<Tick[]> {
  const words = ['record', '-q', '-e', 'cpu-clock', '-F', '1000', '-g', '-p', pids.join(), '-o', file];
  const child = spawn('perf', words, { stdio: ['ignore', 'ignore', 'inherit'] });
  const closed = once(child, 'close');
  // If perf is missing, that function rejects.
  closed.catch(() => undefined);
  return async () => {
    child.kill('SIGINT');
    await closed;
    const shown = ['script', '-i', file, '-F', 'pid,ip,sym,dso'];
    return ticksIn(execFileSync('perf', shown, { encoding: 'utf8', maxBuffer: 2 ** 30, stdio: 'pipe' }));
  };
}

/** Reads the output of `perf script`: for each sample a process ID and a stack, the innermost call first. */
export const ticksIn = (text: string): Tick[] =>
  text
    .split('\n\n')
    .filter((lines) => lines.trim() !== '')
    .map((stack) => ({ pid: Number.parseInt(stack, 10), ...blamed(stack) }));

function blamed(stack: string): Omit<Tick, 'pid'> {
  if (/CollectGarbage|Scaveng|Marking|Sweep|MarkCompact/.test(stack))
    return { owner: 'garbage and compiler', task: 'garbage collection' };
  if (/[Cc]ompiler::/.test(stack)) return { owner: 'garbage and compiler', task: 'compilation' };
  const [, name, url = '', line] = / JS:[~*^+]?(.*) (\S+?):(\d+):\d+ /.exec(stack) ?? [];
  const path = unbundled(url, Number(line));
  const isKernel = /^\s*\d+\s*\n.*\[kernel/.test(stack);
  const isOurs = path.includes('/dist/') && !path.includes('node_modules');
  const owner = isKernel ? 'kernel' : isOurs ? 'Lockstep' : 'Node and libraries';
  if (/pwrite|fsync/.test(stack)) return { owner, task: 'writes to the disk' };
  if (name !== undefined)
    return { owner, task: `${name} ${path.replace(/.*\/(dist|node_modules)\//, '')}`.trim() };
  if (/uv__read|recvmsg/.test(stack)) return { owner, task: 'reads from sockets' };
  return { owner, task: /uv_run|epoll/.test(stack) ? 'event loop' : 'thread pool and other native code' };
}
