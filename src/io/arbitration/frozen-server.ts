/**
 * Kills a server that froze while the other one is active. The kernel still accepts clients for a frozen process,
 * and they wait. Only its keeper is still running and can kill it. The keeper does so only if something is sure to
 * restart the server. Otherwise the server is left frozen, and continues when it wakes.
 * Source: PROTOCOL.md §2 Keeper; REASONS.md M8.
 */
import { readFileSync, writeSync } from 'node:fs';
import { arbitrationErrors } from './errors.ts';

/** Set by the program that restarts the server: `scripts/server.sh --daemon` or a service manager's unit. */
const RESTARTS = 'LOCKSTEP_RESTARTS';
/**
 * True if the program that started the server has promised to restart it when SIGALRM ends it, or when it
 * exits with the code for that signal.
 */
export const isStartedAgain = (): boolean => process.env[RESTARTS] === 'yes';

/**
 * Returns a function that kills the parent process and no other. Null if nothing would restart that process,
 * or if this is uncertain.
 */
export function frozenServerKiller(): (() => void) | null {
  const server = process.ppid;
  const began = startTimeOf(server);
  if (!isStartedAgain() || began === null) return null;
  return () => {
    // The PID may belong to another process by now. The start time tells them apart.
    if (process.ppid !== server || startTimeOf(server) !== began) return;
    // Standard error is the server's own log, and the server can't write to it now.
    writeSync(2, `${arbitrationErrors.LS_LOCK_SERVER_FROZEN(server)} [LS_LOCK_SERVER_FROZEN]\n`);
    // Not SIGKILL: the program that restarts the server couldn't tell that from an operator's kill. A stopped
    // process handles SIGALRM once SIGCONT continues it.
    process.kill(server, 'SIGALRM');
    process.kill(server, 'SIGCONT');
  };
}

/** Start time of a process, in the kernel's ticks. Null if there is no such process, or no /proc. */
function startTimeOf(pid: number): string | null {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The second field is the program's name in brackets, which may contain spaces and brackets.
    return text.slice(text.lastIndexOf(')') + 2).split(' ')[19] ?? null;
  } catch {
    return null;
  }
}
