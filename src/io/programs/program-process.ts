/**
 * The process of one program, with everything that it starts. The program is started, asked to end, and killed if
 * it takes too long.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import type { Readable } from 'node:stream';
import type { Program } from '../../ports/index.ts';
import { ownPairVariables } from '../system/index.ts';
import { firstInside, markedProcesses, type Enclosure } from './enclosure.ts';

/** How long a killed program may take to disappear before it is reported as hanging. */
const HANGS_AFTER_MS = 3_000;
const LINE_LENGTH_MAX = 2_000;
/** Printed by `unshare` when its program was ended by a signal. */
const UNSHARE_OWN = 'unshare: sigprocmask';

export type ProcessRequest = Readonly<{
  program: Pick<Program, 'command' | 'user' | 'variables'>;
  enclosure: Enclosure;
  said: (line: string) => void;
  /** Called if the program was killed and still exists. */
  hangs: () => void;
}>;

export type ProcessEnd = Readonly<{ code: number | null; why: string }>;

export class ProgramProcess {
  readonly #request: ProcessRequest;
  readonly #child: ChildProcess;
  readonly #mark: string;
  #last = '';
  #timer: NodeJS.Timeout | null = null;
  /** Fulfils when the program and everything it started have ended. */
  readonly gone: Promise<ProcessEnd>;

  constructor(request: ProcessRequest) {
    this.#request = request;
    const { program, enclosure } = request;
    const { PATH = '/usr/sbin:/usr/bin:/sbin:/bin', HOME = '/', LANG = 'C.UTF-8' } = process.env;
    const [command = '', ...words] = [
      ...(enclosure.kind === 'namespace' ? enclosure.words : []),
      ...asUser(program.user),
      ...program.command,
    ];
    // This process's ID and the time make the mark unique.
    this.#mark = `LOCKSTEP_TREE=${process.pid}-${process.hrtime.bigint()}`;
    const [name = '', value = ''] = this.#mark.split('=');
    this.#child = spawn(command, words, {
      cwd: '/',
      env: { PATH, HOME, LANG, ...ownPairVariables(), ...program.variables, [name]: value },
      stdio: ['ignore', 'pipe', 'pipe'],
      // A process group of its own, so that signals reach everything in it.
      detached: true,
    });
    for (const stream of [this.#child.stdout, this.#child.stderr]) if (stream !== null) this.#hear(stream);
    this.gone = new Promise((settle) => {
      const end = (code: number | null, why: string): void => {
        if (this.#timer !== null) clearTimeout(this.#timer);
        // In a group, some processes may still be running.
        if (enclosure.kind === 'group') this.#kill();
        settle({ code, why: code === 0 || this.#last === '' ? why : `${why}: ${this.#last}` });
      };
      this.#child.once('error', (error) => end(null, error.message));
      this.#child.once('exit', (code, signal) => end(code, `it exited with ${code ?? signal ?? '?'}`));
    });
  }

  /**
   * Sends SIGTERM now and SIGKILL after `patienceMs`, or only SIGKILL if that is 0. A later call with a
   * shorter time counts from then on.
   */
  end(patienceMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (patienceMs <= 0) return this.#killForSure();
    this.#signal('SIGTERM');
    this.#timer = setTimeout(() => this.#killForSure(), patienceMs);
  }

  #killForSure(): void {
    this.#kill();
    this.#timer = setInterval(() => {
      this.#request.hangs();
      this.#kill();
    }, HANGS_AFTER_MS);
  }

  #kill(): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    const { kind } = this.#request.enclosure;
    const first = kind === 'namespace' ? firstInside(pid) : null;
    if (first !== null) return kill(first, 'SIGKILL');
    this.#signal('SIGKILL');
    if (kind === 'group') for (const process of markedProcesses(this.#mark)) kill(process, 'SIGKILL');
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#child.pid !== undefined) kill(-this.#child.pid, signal);
  }

  #hear(stream: Readable): void {
    let rest = '';
    // A daemon that the program has started may keep the stream open.
    stream.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = (lines.pop() ?? '').slice(0, LINE_LENGTH_MAX);
      for (const line of lines.filter((one) => !one.startsWith(UNSHARE_OWN))) {
        this.#last = line.slice(0, LINE_LENGTH_MAX);
        this.#request.said(this.#last);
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
