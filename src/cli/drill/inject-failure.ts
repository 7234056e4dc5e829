/**
 * Injects the failure of a drill: kills or freezes the active server. This is only allowed if its process is
 * certainly on this machine and something will start it again.
 */
import { hostname } from 'node:os';
import { platform } from '../../io/platform/index.ts';
import type { ServerStatus } from '../../reports/index.ts';

export type DrillKind = 'switchover' | 'kill' | 'freeze';

/** Returns null if the server may be killed or frozen. */
export function whyNotLocal({ server, host, pid, isStartedAgain }: ServerStatus): string | null {
  if (host !== hostname())
    return `the active server, the ${server}, runs on ${host}. Start the drill there, or switch over first`;
  if (!isStartedAgain)
    return `the ${server} was started by hand, so nothing would restart it. Run it as a service, or with scripts/server.sh --daemon`;
  if (!isServer(pid))
    return `process ${pid} of the ${server} is not visible from here, for example because it runs in a container`;
  return null;
}

/**
 * Kills with SIGALRM, which ends a process as abruptly as SIGKILL. Service managers restart the server after it,
 * but treat SIGKILL as an operator's decision. The lock keeper kills a frozen server, which is then restarted.
 */
export function injectFailure({ pid }: ServerStatus, kind: 'kill' | 'freeze'): void {
  process.kill(pid, kind === 'kill' ? 'SIGALRM' : 'SIGSTOP');
}

/** Wakes a server that is still frozen. It then detects that the other server is active. */
export function resumeFrozen({ pid }: ServerStatus): void {
  if (isServer(pid)) process.kill(pid, 'SIGCONT');
}

const isServer = (pid: number): boolean => platform.commandOf(pid)?.includes(' serve ') === true;
