/** Starts the servers of `bare-node.ts`. They end with the session. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Subject } from '../brokers.ts';
import type { Session } from '../session.ts';

type Started = Readonly<{ pid: number; port: string }>;

async function started(session: Session, args: readonly string[]): Promise<Started> {
  const file = new URL('bare-node.ts', import.meta.url).pathname;
  const child = spawn(process.execPath, [...process.execArgv, file, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, ...session.environment },
  });
  session.closeLater(() => void child.kill('SIGKILL'));
  const [said] = (await once(child.stdout, 'data')) as [Buffer]; // its port
  return { pid: child.pid ?? 0, port: said.toString().trim() };
}

export async function bareNode(session: Session): Promise<Subject> {
  const { pid, port } = await started(session, []);
  const roles = { server: [pid] };
  return { name: 'bare Node', endpoints: [`127.0.0.1:${port}`], roles: () => Promise.resolve(roles) };
}

export async function barePair(session: Session): Promise<Subject> {
  const passive = await started(session, [join(session.directory, 'bare-passive')]);
  const { pid, port } = await started(session, [join(session.directory, 'bare-active'), passive.port]);
  const roles = { active: [pid], passive: [passive.pid] };
  return { name: 'bare Node, twice', endpoints: [`127.0.0.1:${port}`], roles: () => Promise.resolve(roles) };
}
