/**
 * Debian's Samba as the domain controller of CORP (corp.example). Its ports are fixed, so it runs in a network of its
 * own, and two free ports on loopback lead to it. Needs root.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import { persistentMachine } from '../machines/network-namespace.ts';
import { TestAuthority } from '../test-authority.ts';

export const SAMBA_BASE = 'DC=corp,DC=example';
const LIFETIME_SECONDS = 1_800;

/** Gets listening sockets of the test's network, and connects their clients to a port in its own. */
const RELAY = `process.on('message', (port, server) => {
  server.on('connection', (client) => stream.pipeline(client, net.connect(port, '127.0.0.1'), client, () => {}));
  process.send(port);
}).on('disconnect', () => process.exit());`;

export type Samba = Readonly<{
  urls: Readonly<{ ldap: string; ldaps: string }>;
  caFile: string;
  /** Runs samba-tool. */
  tool: (...args: readonly string[]) => Promise<unknown>;
  stop: () => Promise<void>;
}>;

export async function startSamba(): Promise<Samba> {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-samba-'));
  const authority = TestAuthority.keep('CORP');
  const { certificateFile, keyFile } = authority.issueLocal();
  const machine = await persistentMachine(LIFETIME_SECONDS);
  const inside = machine.inside.slice(1);
  const run = (...args: readonly string[]) => promisify(execFile)('nsenter', [...inside, ...args]);
  machine.run('ip', 'link', 'set', 'lo', 'up');
  const settings = Object.entries({
    'server services': 'ldap',
    'tls certfile': certificateFile,
    'tls keyfile': keyFile,
    'tls cafile': authority.certificateFile,
    'pid directory': directory,
    'ncalrpc dir': join(directory, 'ncalrpc'),
    'log file': join(directory, 'log'),
    'vfs objects': 'dfs_samba4 acl_xattr xattr_tdb',
  }).map(([key, value]) => `--option=${key}=${value}`);
  await run(
    ...['samba-tool', 'domain', 'provision', '--realm=CORP.EXAMPLE', '--domain=CORP', '--host-name=dc1'],
    ...['--dns-backend=NONE', '--configfile=/dev/null', `--targetdir=${directory}`, ...settings],
  );
  const configuration = `--configfile=${join(directory, 'etc', 'smb.conf')}`;
  const samba = spawn(
    'nsenter',
    [
      ...inside,
      'samba',
      '--interactive',
      '--model=single',
      `--maximum-runtime=${LIFETIME_SECONDS}`,
      configuration,
      ...settings,
    ],
    {
      stdio: ['pipe', 'ignore', 'ignore'],
    },
  );
  const hasEnded = once(samba, 'exit');
  const relay = spawn('nsenter', [...inside, process.execPath, '-e', RELAY], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const relayed = async (port: number): Promise<string> => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    relay.send(port, server);
    await once(relay, 'message');
    server.close();
    return address;
  };
  await vi.waitUntil(() => machine.run('ss', '-ltn').includes(':636 '), { timeout: 60_000, interval: 200 });
  return {
    urls: { ldap: `ldap://${await relayed(389)}`, ldaps: `ldaps://${await relayed(636)}` },
    caFile: authority.certificateFile,
    tool: (...args) => run('samba-tool', ...args, configuration),
    stop: async () => {
      relay.kill();
      samba.kill();
      await hasEnded;
      machine.end();
      authority.remove();
      await rm(directory, { recursive: true });
    },
  };
}
