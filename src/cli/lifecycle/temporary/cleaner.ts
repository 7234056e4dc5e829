/** Starts the process that ends a temporary pair's processes and removes its directory, however this process ends. */
import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { platform } from '../../../io/platform/index.ts';

/** `group`: the process leads a group, whose other members are killed when it ends. */
export type Running = Readonly<{ pid: number; scope: 'process' | 'group' }>;

export type Cleaner = Readonly<{
  add: (child: ChildProcess, scope: Running['scope']) => void;
  /** Fulfils when everything is gone. */
  cleanUp: () => Promise<void>;
}>;

export function startCleaner(directory: string): Cleaner {
  const program = fileURLToPath(new URL('./cleaner-main.js', import.meta.url));
  // With a session of its own, it survives a signal to the caller's process group.
  const cleaner = spawn(process.execPath, [program, directory], {
    stdio: ['pipe', 'ignore', 'inherit'],
    detached: true,
  });
  const ended = new Promise((settle) => cleaner.once('exit', settle).once('error', settle));
  cleaner.stdin.on('error', () => undefined);
  const running = new Set<Running>();
  const report = (): void => void cleaner.stdin.write(`${JSON.stringify([...running])}\n`);
  return {
    add: (child, scope) => {
      const { pid } = child;
      if (pid === undefined) return;
      const entry = { pid, scope };
      running.add(entry);
      report();
      child.once('exit', () => {
        if (scope === 'group' && platform.hasProcessGroups) platform.signal(pid, scope, 'SIGKILL');
        running.delete(entry);
        report();
      });
    },
    cleanUp: async () => {
      cleaner.stdin.end();
      await ended;
    },
  };
}
