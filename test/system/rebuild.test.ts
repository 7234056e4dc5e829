/**
 * Both machines and the witness are lost, and the pair is rebuilt from one backup with profiles. Loopback addresses
 * represent the machines. Source: docs/EMERGENCY.md.
 *
 * @module-tag integration
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../support/free-ports.ts';
import { UserEnvironment } from '../support/processes/user-environment.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const MAIN = new URL('../../dist/cli/main.js', import.meta.url).pathname;

test('both machines are rebuilt from a backup, with TLS, users, operators, messages and the audit trail', async () => {
  const root = await scratchDirectory('rebuild');
  const [first, second] = [new UserEnvironment(join(root, 'a')), new UserEnvironment(join(root, 'b'))];
  // The ports are the default ones, so no other program may use these addresses.
  const network = `127.${100 + (process.pid % 100)}.7`;
  const [port, witnessDirectory] = [String(await freePorts(1)), join(root, 'witness')];
  const startWitness = async (file: string): Promise<() => Promise<unknown>> => {
    await first.lockstep('witness', 'add', file, '--directory', witnessDirectory);
    const where = ['--directory', witnessDirectory, '--host', `${network}.3`, '--port', port];
    const child = spawn(process.execPath, [MAIN, 'witness', 'serve', ...where], { stdio: 'ignore' });
    const ended = once(child, 'exit');
    const end = (): Promise<unknown> => (child.kill('SIGKILL'), ended);
    onTestFinished(async () => void (await end()));
    return end;
  };
  await first.init(
    ...['--primary', `${network}.1`, '--secondary', `${network}.2`, '--witness', `${network}.3:${port}`],
    ...['--on', 'primary', '--tls', 'yes'],
  );
  await second.init('--from', join(first.directory, 'for-secondary.yaml'));
  const endWitness = await startWitness(join(first.directory, 'for-witness.yaml'));
  const servers = [first.serve('primary'), second.serve('secondary')];
  await Promise.all(servers.map((server) => server.line(/Server switched to PASSIVE \(/)));
  const password = (await first.lockstep('user', 'add', 'ann', '--generate')).split('\n').at(-1) ?? '';
  await writeFile(join(root, 'password'), password);
  const login = ['-u', 'ann', '--password-file', join(root, 'password')];
  await first.lockstep('operator', 'add', 'bob', '--role', 'look', '--generate');
  await first.lockstep('pub', 'kept/it', 'hello', '-r', ...login);
  const backup = join(root, 'pair.backup');
  expect(await first.lockstep('backup', '--with-profiles', '--output', backup)).toContain('contains secrets');
  expect((await stat(backup)).mode & 0o077).toBe(0);
  const authority = await readFile(join(first.directory, 'ca.crt'), 'utf8');
  // A typing error that is not applied fails the command, which still writes the backup.
  await appendFile(join(first.directory, 'primary/peer.yaml'), 'journal: { retian: 1 }\n');
  const edited = spawnSync(process.execPath, [MAIN, 'backup', '--with-profiles'], {
    ...{ cwd: root, env: { ...process.env, XDG_CONFIG_HOME: join(root, 'a') }, encoding: 'utf8' },
  });
  expect([edited.status, edited.stderr]).toEqual([5, expect.stringContaining('LS_CLI_BACKUP_EDITED')]);
  expect(edited.stdout).toMatch(/^\S+-with-profiles\.backup: /);

  for (const server of servers) server.kill('SIGKILL');
  await Promise.all([...servers.map(({ ended }) => ended), endWitness()]);
  for (const name of ['a', 'b', 'witness']) await rm(join(root, name), { recursive: true, maxRetries: 5 });

  expect(await first.lockstep('rebuild', 'primary', backup)).toContain('lockstep restore primary');
  await second.lockstep('rebuild', 'secondary', backup, '--directory', second.directory);
  await first.lockstep('witness', 'file', join(root, 'for-witness.yaml'));
  await startWitness(join(root, 'for-witness.yaml'));
  await second.lockstep('restore', backup);
  await second.serve('secondary').line(/LS_RESTORE_WAITS/);
  const force = [
    'force-active',
    'secondary',
    '--why',
    'restore',
    '--end-quarantine',
    '--confirm',
    'primary is off',
  ];
  await vi.waitFor(() => second.lockstep(...force), { timeout: 60_000, interval: 200 });
  // The client checks the certificate of each server in turn.
  expect(await second.lockstep('sub', 'kept/#', '-C', '1', ...login)).toContain('kept/it hello');
  await first.serve('primary').line(/Primary Server switched to PASSIVE \(/);
  await first.lockstep('switchover');
  expect(await first.lockstep('sub', 'kept/#', '-C', '1', ...login)).toContain('kept/it hello');
  expect(await first.lockstep('operator', 'list')).toContain('bob');
  expect(await first.lockstep('log', '--orders')).toMatch(/ann.*\n.*bob.*\n.*force-active/);
  expect(await readFile(join(second.directory, 'ca.crt'), 'utf8')).toBe(authority);
  await second.lockstep('certificates');
});
