/**
 * A separate network for one test: two machines and a client on one switch, as namespaces that end with the
 * test. Needs root.
 */
import { execFileSync, spawn } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { onTestFinished } from 'vitest';

export type Machine = Readonly<{
  /** The start of a command line that runs there. */
  inside: readonly string[];
  run: (...args: readonly string[]) => string;
}>;

export async function isolatedNetwork(): Promise<Readonly<Record<'first' | 'second' | 'client', Machine>>> {
  const [first, second, client] = [await machine(), await machine(), await machine()];
  createSwitch(client, first, second);
  return { first, second, client };
}

/** The client has the switch. Its address is 10.77.0.1. */
export function createSwitch(client: Machine, first: Plugged, second: Plugged): void {
  const { run } = client;
  run('ip', 'link', 'add', 'br0', 'type', 'bridge');
  plug(client, 'port1', first);
  plug(client, 'port2', second);
  run('ip', 'link', 'set', 'br0', 'up');
  run('ip', 'addr', 'add', '10.77.0.1/24', 'dev', 'br0');
}

/** Adds a machine with this address to the switch of `isolatedNetwork`. */
export async function neighbour(client: Machine, address: string): Promise<Machine> {
  const one = await machine();
  plug(client, `port${one.pid}`, one);
  one.run('ip', 'addr', 'add', address, 'dev', 'eth0');
  return one;
}

export type Plugged = Machine & Readonly<{ pid: number }>;

export function plug({ run }: Machine, port: string, { pid, run: there }: Plugged): void {
  run('ip', 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', String(pid));
  run('ip', 'link', 'set', port, 'master', 'br0', 'up');
  there('ip', 'link', 'set', 'eth0', 'up');
  there('ip', 'link', 'set', 'lo', 'up');
}

/** `forSeconds`: ends automatically after this time, in case the test is killed. */
export async function machine(forSeconds = 600): Promise<Plugged> {
  const { end, ...made } = await persistentMachine(forSeconds);
  onTestFinished(end);
  return made;
}

/** The same for several tests. The caller ends it. */
export async function persistentMachine(
  forSeconds: number,
): Promise<Plugged & Readonly<{ end: () => void }>> {
  const child = spawn('unshare', ['--net', 'sleep', String(forSeconds)], { stdio: 'ignore' });
  const { pid = 0 } = child;
  const own = readlinkSync('/proc/self/ns/net');
  const isThere = (): boolean => {
    try {
      return readlinkSync(`/proc/${pid}/ns/net`) !== own;
    } catch {
      return false;
    }
  };
  while (!isThere()) {
    if (child.exitCode !== null) throw new Error('no network of its own: this test runs as root');
    await new Promise((resolve) => setImmediate(resolve));
  }
  return { ...plugged(pid), end: () => void child.kill('SIGKILL') };
}

/** Returns the machine whose network this process uses. */
export function plugged(pid: number): Plugged {
  const inside = ['nsenter', '-t', String(pid), '-n'];
  return {
    pid,
    inside,
    run: (...args) => execFileSync('nsenter', [...inside.slice(1), ...args], { encoding: 'utf8' }),
  };
}
