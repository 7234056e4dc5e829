/**
 * Drops root's privileges for those of the user that runs this machine's server. Root can read everything and would
 * miss errors.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import type { ServerStatus } from '../reports/index.ts';

/**
 * Drops root's permissions for those of the owner of `home`, until this process ends. Returns that user's name;
 * null if nothing changed. `server`: the status of a running server, which may have more groups than its user.
 */
export function dropPrivileges(home: string, server: ServerStatus | null): string | null {
  const { setuid, setgid, setgroups } = process;
  const owner = statSync(home, { throwIfNoEntry: false })?.uid ?? 0;
  if (process.getuid?.() !== 0 || owner === 0 || !setuid || !setgid || !setgroups) return null;
  const name = userName(owner);
  const running = server?.host === hostname() ? groupsOfProcess(server.pid, owner) : null;
  const [own = owner, ...more] = running ?? runId('-G', owner)?.split(' ').map(Number) ?? [];
  setgroups(more);
  setgid(own);
  setuid(owner);
  return name;
}

export const userName = (user: number): string => runId('-nu', user) ?? String(user);

/** Returns the groups, the primary one first; null if the process does not belong to that user. */
function groupsOfProcess(pid: number, user: number): number[] | null {
  let status: string;
  try {
    status = readFileSync(`/proc/${pid}/status`, 'utf8');
  } catch {
    return null;
  }
  const numbers = (name: string): number[] =>
    (new RegExp(`^${name}:(.*)$`, 'm').exec(status)?.[1]?.match(/\d+/g) ?? []).map(Number);
  const [, uid] = numbers('Uid');
  return uid === user ? [...numbers('Gid').slice(1, 2), ...numbers('Groups')] : null;
}

/** Returns null if the system has no such user, for example in a container that runs as a user ID. */
function runId(option: '-nu' | '-G', user: number): string | null {
  try {
    return execFileSync('id', [option, String(user)], { encoding: 'utf8', stdio: 'pipe' }).trim();
  } catch {
    return null;
  }
}
