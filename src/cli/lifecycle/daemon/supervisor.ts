/**
 * Supervises one server in the background. It alone writes the pid file, under a lock that ends with its process. It
 * restarts the server only after `lockstep restart`, or if the lock keeper has killed it because it was frozen.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { dateText } from '../../../base/index.ts';
import { rotatingFile } from '../../../io/log/index.ts';
import { exitCode } from '../../exit-codes.ts';
import { removeUnlessInUse, renameOrOverwrite, PRIVATE_FILE } from '../../../io/platform/index.ts';
import { takeLock, type DaemonFiles } from './files.ts';

export type DaemonRequest = Readonly<{
  files: DaemonFiles;
  /** Node's arguments. */
  args: readonly string[];
  limits: Readonly<{ sizeMax: number; filesMax: number }>;
}>;

export type DaemonReport =
  | Readonly<{ kind: 'started'; pid: number }>
  | Readonly<{ kind: 'busy'; pid: number | null }>
  | Readonly<{ kind: 'ended'; code: number; output: string }>
  | Readonly<{ kind: 'unwritable'; why: string }>;

/** A lock keeper that hangs on the share keeps the server's output open. */
const DRAIN_MS_MAX = 1_000;
const TAIL_LENGTH = 32 * 1024;

/** Fulfils when the server has ended for the last time. `onStarted` is called after each start. */
export async function supervise(
  { files, args, limits }: DaemonRequest,
  onStarted: (pid: number) => void,
): Promise<DaemonReport> {
  const other = await takeLock(files);
  if (other !== 'taken') return { kind: 'busy', pid: other === 'held' ? null : other };
  closeSync(openSync(files.out, 'a', PRIVATE_FILE));
  const output = new Output(files.out, limits);
  const state: { child?: ChildProcess; isStopping: boolean; hasStarted: boolean } = {
    isStopping: false,
    hasStarted: false,
  };
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const)
    process.on(signal, () => {
      state.isStopping ||= signal !== 'SIGHUP';
      state.child?.kill(signal);
    });
  while (true) {
    // The server stops cleanly if this process ends, so it never runs without its output.
    const child = (state.child = spawn(process.execPath, args, {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, LOCKSTEP_RESTARTS: 'yes' },
      windowsHide: true,
    }));
    const { pid = 0 } = child;
    const exited = new Promise<number | NodeJS.Signals>((settle, fail) =>
      child.once('error', fail).once('exit', (code, signal) => settle(signal ?? code ?? exitCode('fault'))),
    );
    child.once('message', () => {
      state.hasStarted = true;
      onStarted(pid);
    });
    const copied = Promise.all([output.copy(child.stdout), output.copy(child.stderr)]);
    try {
      if (pid !== 0) await writePid(files.pid, pid);
    } catch (error) {
      // A full disk must not prevent a restart.
      if (!state.hasStarted) throw error;
    }
    const exit = await exited;
    const code = typeof exit === 'number' ? exit : 128 + constants.signals[exit];
    if (code === exitCode('again') && !state.isStopping) continue;
    await removeUnlessInUse(files.pid);
    await Promise.race([copied, sleep(DRAIN_MS_MAX)]);
    if (code !== exitCode('done')) {
      const how = typeof exit === 'number' ? `ended with exit code ${exit}` : `was killed by ${exit}`;
      await output.write(`${dateText(Date.now())} The server (process ${pid}) ${how}`);
      if (state.hasStarted) output.keepTail(files.crash);
    }
    return { kind: 'ended', code, output: output.tail };
  }
}

/** Readers never find the file empty. */
async function writePid(file: string, pid: number): Promise<void> {
  writeFileSync(`${file}.new`, `${pid}\n`);
  await renameOrOverwrite(`${file}.new`, file, Buffer.from(`${pid}\n`));
}

/** Appends to the rotating output file, and remembers the last lines. */
class Output {
  readonly #file: ReturnType<typeof rotatingFile>;
  tail = '';

  constructor(path: string, limits: DaemonRequest['limits']) {
    // Nothing could show the error, and the next line tries again.
    this.#file = rotatingFile({ path, ...limits, failed: () => undefined });
  }

  /** Reads only as fast as the disk writes. The server then drops lines, and logs their number. */
  async copy(input: Readable | null): Promise<void> {
    if (input !== null) for await (const line of createInterface({ input })) await this.write(line);
  }

  write(line: string): Promise<unknown> {
    this.tail = `${this.tail}${line}\n`.slice(-TAIL_LENGTH);
    return new Promise((settle) => this.#file.write(`${line}\n`, settle));
  }

  keepTail(file: string): void {
    try {
      writeFileSync(file, this.tail, { mode: PRIVATE_FILE });
    } catch {
      // The disk is full.
    }
  }
}
