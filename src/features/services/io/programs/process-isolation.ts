/**
 * Isolates a program's processes, so that none of them survives. The program runs in a PID namespace, which the
 * kernel empties when its first process ends. That process ends when the program has ended, and is killed with
 * this process. If the system allows no such namespace, a process group is used instead, with a mark that finds
 * processes that have left the group.
 */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

export type ProcessIsolation = Readonly<
  | { kind: 'namespace'; args: readonly string[] }
  /** `why`: the reason why there is no namespace. */
  | { kind: 'group'; why: string }
  /** For programs whose effects the whole system must see, and which must last. */
  | { kind: 'none' }
>;

const PROBE_MS_MAX = 5_000;
const NAMESPACE = ['--pid', '--fork', '--kill-child', '--mount-proc', '--propagation', 'slave'];
const KILL_WITH_PARENT = ['setpriv', '--pdeathsig', 'KILL'];
/** The first process of a namespace receives no SIGTERM unless it handles it. So the program is its child. */
const INIT_PROCESS = ['sh', '-c', '"$@" & wait "$!"', 'sh'];

/**
 * Lets the program receive every signal. Some releases of `unshare` ignore SIGTERM and SIGINT, and a shell
 * ignores SIGINT and SIGQUIT for commands that it starts with `&`. A program inherits ignored signals, and a
 * script can't even `trap` them. The second shell starts the program, because `env` would take a path with
 * `=` for a variable.
 */
const RESET_SIGNALS = ['env', '--default-signal', 'sh', '-c', 'exec "$@"', 'sh'];

/**
 * Detects the available isolation by running a program that does nothing: first as root, then as a user who
 * creates a user namespace first.
 */
export async function detectIsolation(): Promise<ProcessIsolation> {
  let why = '';
  for (const user of [[], ['--user', '--map-current-user']]) {
    const args = [...KILL_WITH_PARENT, 'unshare', ...user, ...NAMESPACE];
    const failure = await probe([...args, 'true']);
    if (failure === null) {
      // An older or smaller `env` does not have this option.
      const resetSignals = (await probe([...RESET_SIGNALS, 'true'])) === null ? RESET_SIGNALS : [];
      return { kind: 'namespace', args: [...args, ...INIT_PROCESS, ...resetSignals] };
    }
    why = failure;
  }
  return { kind: 'group', why: `this system provides no PID namespace (${why})` };
}

function probe([program = '', ...args]: readonly string[]): Promise<string | null> {
  return new Promise((settle) => {
    execFile(program, args, { timeout: PROBE_MS_MAX }, (error, _, stderr) =>
      settle(error === null ? null : (stderr.trim().split('\n').at(-1) ?? '') || error.message),
    );
  });
}

/**
 * The first process in the namespace of `unshare`; null if there is none. When it ends, everything in the
 * namespace has ended.
 */
export function namespaceInitPid(unshare: number): number | null {
  try {
    const [child] = readFileSync(`/proc/${unshare}/task/${unshare}/children`, 'utf8').split(' ');
    return child === undefined || child === '' ? null : Number(child);
  } catch {
    return null;
  }
}

/** Finds the processes that have this line in their environment, even if they have left their group. */
export function markedProcesses(line: string): number[] {
  const mark = Buffer.from(`${line}\0`);
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((name) => {
      try {
        return readFileSync(`/proc/${name}/environ`).includes(mark);
      } catch {
        // The process has ended, or belongs to another user.
        return false;
      }
    })
    .map(Number);
}
