/**
 * The process of one program, with everything that it starts. The program is started, asked to end, and killed if
 * it takes too long.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import type { Readable } from 'node:stream';
import type { ProgramSpec } from '../../ports/index.ts';
import { instanceVariables } from '../../../../io/system/index.ts';
import { namespaceInitPid, markedProcesses, type ProcessIsolation } from './process-isolation.ts';

/** How long a killed program may take to disappear before it is reported as hanging. */
const STUCK_AFTER_MS = 3_000;
const LINE_LENGTH_MAX = 2_000;
/** Printed by `unshare` when its program was ended by a signal. */
const UNSHARE_OWN = 'unshare: sigprocmask';

export type ProcessRequest = Readonly<{
  program: Pick<ProgramSpec, 'command' | 'user' | 'variables'>;
  isolation: ProcessIsolation;
  onOutput: (line: string) => void;
  /** Called if the program was killed and still exists. */
  onStuck: () => void;
}>;

export type ProcessResult = Readonly<{ code: number | null; why: string }>;

export class ProgramProcess {
  readonly #request: ProcessRequest;
  readonly #child: ChildProcess;
  readonly #mark: string;
  #lastLine = '';
  #timer: NodeJS.Timeout | null = null;
  /** Fulfils when the program and everything it started have ended. */
  readonly exited: Promise<ProcessResult>;

  constructor(request: ProcessRequest) {
    this.#request = request;
    const { program, isolation } = request;
    const { PATH = '/usr/sbin:/usr/bin:/sbin:/bin', HOME = '/', LANG = 'C.UTF-8' } = process.env;
    const [command = '', ...args] = [
      ...(isolation.kind === 'namespace' ? isolation.args : []),
      ...asUser(program.user),
      ...program.command,
    ];
    // This process's ID and the time make the mark unique.
    this.#mark = `LOCKSTEP_TREE=${process.pid}-${process.hrtime.bigint()}`;
    const [name = '', value = ''] = this.#mark.split('=');
    this.#child = spawn(command, args, {
      cwd: '/',
      env: { PATH, HOME, LANG, ...instanceVariables(), ...program.variables, [name]: value },
      stdio: ['ignore', 'pipe', 'pipe'],
      // A process group of its own, so that signals reach everything in it.
      detached: true,
    });
    for (const stream of [this.#child.stdout, this.#child.stderr])
      if (stream !== null) this.#readOutput(stream);
    this.exited = new Promise((settle) => {
      const finish = (code: number | null, why: string): void => {
        if (this.#timer !== null) clearTimeout(this.#timer);
        // In a group, some processes may still be running.
        if (isolation.kind === 'group') this.#kill();
        settle({ code, why: code === 0 || this.#lastLine === '' ? why : `${why}: ${this.#lastLine}` });
      };
      this.#child.once('error', (error) => finish(null, error.message));
      this.#child.once('exit', (code, signal) => finish(code, `it exited with ${code ?? signal ?? '?'}`));
    });
  }

  /**
   * Sends SIGTERM now and SIGKILL after `timeoutMs`, or only SIGKILL if that is 0. A later call with a
   * shorter time counts from then on.
   */
  stop(timeoutMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (timeoutMs <= 0) return this.#forceKill();
    this.#signal('SIGTERM');
    this.#timer = setTimeout(() => this.#forceKill(), timeoutMs);
  }

  #forceKill(): void {
    this.#kill();
    this.#timer = setInterval(() => {
      this.#request.onStuck();
      this.#kill();
    }, STUCK_AFTER_MS);
  }

  #kill(): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    const { kind } = this.#request.isolation;
    const first = kind === 'namespace' ? namespaceInitPid(pid) : null;
    if (first !== null) return kill(first, 'SIGKILL');
    this.#signal('SIGKILL');
    if (kind === 'group') for (const process of markedProcesses(this.#mark)) kill(process, 'SIGKILL');
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#child.pid !== undefined) kill(-this.#child.pid, signal);
  }

  #readOutput(stream: Readable): void {
    let rest = '';
    // A daemon that the program has started may keep the stream open.
    stream.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = (lines.pop() ?? '').slice(0, LINE_LENGTH_MAX);
      for (const line of lines.filter((one) => !one.startsWith(UNSHARE_OWN))) {
        this.#lastLine = line.slice(0, LINE_LENGTH_MAX);
        this.#request.onOutput(this.#lastLine);
      }
    });
  }
}

/**
 * The user is changed inside the isolation, because a change of user clears the signal by which the kernel
 * kills the process.
 */
function asUser(user: string): readonly string[] {
  if (user === '') return [];
  let group = user;
  try {
    group = execFileSync('id', ['-g', user], { encoding: 'utf8' }).trim();
  } catch {
    // `setpriv` reports that the user does not exist.
  }
  return ['setpriv', '--reuid', user, '--regid', group, '--init-groups', '--'];
}

/** Sends a signal. It is not an error if the process has just ended. */
export function kill(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It has ended already.
  }
}
