/**
 * Runs a server or an archive as a child process and prefixes its log lines with its name. Starts it again after
 * `lockstep restart`. Its own process group keeps Ctrl-C from reaching it directly. It stops when its channel to this
 * process closes.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { required, type ServerName } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { platform } from '../../io/platform/index.ts';

/** Enough for a clean stop, which drains clients and notifies the other server. */
const STOP_MS_MAX = 20_000;
const POLL_MS = 50;

type ServerExit = Readonly<{
  code: number;
  signal: NodeJS.Signals | null;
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

type ChildOptions = Readonly<{
  environment?: NodeJS.ProcessEnv;
  /** Gets each line with its prefix. */
  print: (line: string) => void;
  /** Further ends after which the server starts again. */
  restartsAfter?: (exit: ServerExit) => boolean;
  /** While this returns true, the server does not start again. */
  staysOff?: () => boolean;
  onStart?: (child: ChildProcess) => void;
}>;

export function startChildServer(
  server: ServerName | 'archive',
  args: readonly string[],
  options: ChildOptions,
): ChildServer {
  const print = (line: string): void => options.print(`${server.padEnd(9)} | ${line}`);
  const start = (): ChildProcess => {
    const started = spawnServer(server, args, options.environment);
    for (const input of [started.stdout, started.stderr])
      if (input !== null) createInterface({ input }).on('line', print);
    options.onStart?.(started);
    return started;
  };
  let child = start();
  const shutdown = { isStopping: false };
  const exited = (async () => {
    for (;;) {
      const exit = await waitForExit(child);
      const restarts = exit.code === exitCode('again') || options.restartsAfter?.(exit) === true;
      while (restarts && !shutdown.isStopping && options.staysOff?.() === true) await sleep(POLL_MS);
      if (shutdown.isStopping || !restarts) return exit;
      child = start();
      print(`Starting again, as process ${child.pid ?? '?'}`);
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

function spawnServer(
  server: ServerName | 'archive',
  args: readonly string[],
  environment: NodeJS.ProcessEnv = {},
): ChildProcess {
  const program = required(process.argv[1], 'the path of this program');
  const command = server === 'archive' ? ['archive', 'serve'] : ['serve', server];
  return spawn(process.execPath, [...process.execArgv, program, ...command, ...args], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    detached: true,
    env: { ...process.env, ...environment, LOCKSTEP_RESTARTS: 'yes' },
  });
}

const waitForExit = (child: ChildProcess): Promise<ServerExit> =>
  new Promise((settle) => {
    child.once('error', (error) =>
      settle({
        code: exitCode('fault'),
        signal: null,
        description: `could not be started: ${error.message}`,
      }),
    );
    child.once('close', (code, signal) => settle({ signal, ...describeExit(code, signal) }));
  });

function describeExit(code: number | null, signal: NodeJS.Signals | null): Omit<ServerExit, 'signal'> {
  // Its keeper kills a frozen server in this way, so that it is started again.
  if (signal === 'SIGALRM') return { code: exitCode('again'), description: 'was frozen' };
  if (signal !== null) return { code: exitCode('fault'), description: `was killed by ${signal}` };
  if (code === 0) return { code: 0, description: 'has stopped' };
  return { code: code ?? exitCode('fault'), description: `ended with exit code ${code ?? '?'}` };
}
