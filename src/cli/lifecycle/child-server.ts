/**
 * Runs a server as a child process and prefixes its log lines with its name. Starts it again after
 * `lockstep restart`. Its own process group keeps Ctrl-C from reaching it directly. It stops when its channel to this
 * process closes.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { required, type ServerName } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { platform } from '../../io/platform/index.ts';

/** Enough for a clean stop, which drains clients and notifies the other server. */
const STOP_MS_MAX = 20_000;

type ServerExit = Readonly<{
  code: number;
  /** `has stopped`, `was killed by SIGKILL`. */
  description: string;
}>;

export type ChildServer = Readonly<{
  pid: number;
  exited: Promise<ServerExit>;
  isRunning(): boolean;
  /** Stops the server cleanly and waits until it has ended. Kills it if that takes too long. */
  stop(): Promise<void>;
  kill(): void;
}>;

export function startChildServer(server: ServerName, args: readonly string[]): ChildServer {
  let child = spawnServer(server, args);
  const shutdown = { isStopping: false };
  const exited = (async () => {
    for (;;) {
      const exit = await waitForExit(child);
      if (shutdown.isStopping || exit.code !== exitCode('again')) return exit;
      child = spawnServer(server, args);
      console.log(`${server.padEnd(9)} | Starting again, as process ${child.pid ?? '?'}`);
    }
  })();
  const isRunning = (): boolean =>
    child.pid !== undefined && child.exitCode === null && child.signalCode === null;
  return {
    get pid() {
      return child.pid ?? 0;
    },
    exited,
    isRunning,
    kill: () => {
      shutdown.isStopping = true;
      child.kill('SIGKILL');
    },
    stop: async () => {
      shutdown.isStopping = true;
      if (!isRunning()) return;
      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX);
      platform.stopChild(child);
      await exited;
      clearTimeout(timer);
    },
  };
}

function spawnServer(server: ServerName, args: readonly string[]): ChildProcess {
  const program = required(process.argv[1], 'the path of this program');
  const child = spawn(process.execPath, [...process.execArgv, program, 'serve', server, ...args], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    detached: true,
    env: { ...process.env, LOCKSTEP_RESTARTS: 'yes' },
  });
  prefixOutput(child, server);
  return child;
}

const waitForExit = (child: ChildProcess): Promise<ServerExit> =>
  new Promise((settle) => {
    child.once('error', (error) =>
      settle({ code: exitCode('fault'), description: `could not be started: ${error.message}` }),
    );
    child.once('close', (code, signal) => settle(describeExit(code, signal)));
  });

function describeExit(code: number | null, signal: NodeJS.Signals | null): ServerExit {
  // Its keeper kills a frozen server in this way, so that it is started again.
  if (signal === 'SIGALRM') return { code: exitCode('again'), description: 'was frozen' };
  if (signal !== null) return { code: exitCode('fault'), description: `was killed by ${signal}` };
  if (code === 0) return { code: 0, description: 'has stopped' };
  return { code: code ?? exitCode('fault'), description: `ended with exit code ${code ?? '?'}` };
}

function prefixOutput(child: ChildProcess, server: ServerName): void {
  for (const stream of [child.stdout, child.stderr]) {
    if (stream === null) continue;
    createInterface({ input: stream }).on('line', (line) => console.log(`${server.padEnd(9)} | ${line}`));
  }
}
