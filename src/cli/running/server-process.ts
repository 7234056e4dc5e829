/**
 * Runs a server as a child process and prefixes its log lines with its name. Starts it again after
 * `lockstep restart`. Its own process group keeps Ctrl-C from reaching it directly. It stops when its channel to this
 * process closes.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { present } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import type { ServerName } from '../target.ts';

/** Enough for a clean stop, which drains clients and notifies the other server. */
const STOP_MS_MAX = 20_000;

export type ServerEnding = Readonly<{
  code: number;
  /** `has stopped`, `was killed by SIGKILL`. */
  words: string;
}>;

export type ServerProcess = Readonly<{
  pid: number;
  ended: Promise<ServerEnding>;
  isRunning(): boolean;
  /** Stops the server cleanly and waits until it has ended. Kills it if that takes too long. */
  stop(): Promise<void>;
  kill(): void;
}>;

export function startServer(server: ServerName, more: readonly string[]): ServerProcess {
  let child = begun(server, more);
  const wish = { isStopping: false };
  const ended = (async () => {
    for (;;) {
      const ending = await endingOf(child);
      if (wish.isStopping || ending.code !== exitCode('again')) return ending;
      child = begun(server, more);
      console.log(`${server.padEnd(9)} | Starting again, as process ${child.pid ?? '?'}`);
    }
  })();
  const isRunning = (): boolean =>
    child.pid !== undefined && child.exitCode === null && child.signalCode === null;
  return {
    get pid() {
      return child.pid ?? 0;
    },
    ended,
    isRunning,
    kill: () => {
      wish.isStopping = true;
      child.kill('SIGKILL');
    },
    stop: async () => {
      wish.isStopping = true;
      if (!isRunning()) return;
      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX);
      child.kill('SIGTERM');
      // A suspended process (SIGSTOP) handles SIGTERM only after SIGCONT.
      child.kill('SIGCONT');
      await ended;
      clearTimeout(timer);
    },
  };
}

function begun(server: ServerName, more: readonly string[]): ChildProcess {
  const program = present(process.argv[1], 'the path of this program');
  const child = spawn(process.execPath, [...process.execArgv, program, 'serve', server, ...more], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    detached: true,
    env: { ...process.env, LOCKSTEP_RESTARTS: 'yes' },
  });
  prefixed(child, server);
  return child;
}

const endingOf = (child: ChildProcess): Promise<ServerEnding> =>
  new Promise((settle) => {
    child.once('error', (error) =>
      settle({ code: exitCode('fault'), words: `could not be started: ${error.message}` }),
    );
    child.once('close', (code, signal) => settle(ending(code, signal)));
  });

function ending(code: number | null, signal: NodeJS.Signals | null): ServerEnding {
  // Its keeper kills a frozen server in this way, so that it is started again.
  if (signal === 'SIGALRM') return { code: exitCode('again'), words: 'was frozen' };
  if (signal !== null) return { code: exitCode('fault'), words: `was killed by ${signal}` };
  if (code === 0) return { code: 0, words: 'has stopped' };
  return { code: code ?? exitCode('fault'), words: `ended with exit code ${code ?? '?'}` };
}

function prefixed(child: ChildProcess, server: ServerName): void {
  for (const stream of [child.stdout, child.stderr]) {
    if (stream === null) continue;
    createInterface({ input: stream }).on('line', (line) => console.log(`${server.padEnd(9)} | ${line}`));
  }
}
