/**
 * Two machines and a share, set up as in the manual: `lockstep init` on one, `init --from` on the other, both
 * servers started without further settings, and clients at the given addresses. Loopback addresses represent
 * the machines. Source: docs/setup/share.md.
 *
 * @module-tag slow
 */
import { execFile } from 'node:child_process';
import { copyFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { TestAuthority } from '../support/test-authority.ts';
import { UserEnvironment } from '../support/processes/user-environment.ts';

const run = promisify(execFile);

/** Returns a protected pair with the user ann. */
async function setUp(tls: string) {
  const root = await mkdtemp(join(tmpdir(), 'lockstep-init-'));
  onTestFinished(() => rm(root, { recursive: true, maxRetries: 5 }));
  const [first, second] = [new UserEnvironment(join(root, 'a')), new UserEnvironment(join(root, 'b'))];
  // The ports are the default ones, so no other program may use these addresses.
  const network = `127.${100 + (process.pid % 100)}.${tls === 'yes' ? 1 : 2}`;
  const hosts = { primary: `${network}.1`, secondary: `${network}.2` };
  await mkdir(join(root, 'share'));

  const said = await first.init(
    ...['--primary', hosts.primary, '--secondary', hosts.secondary, '--share', join(root, 'share')],
    ...['--on', 'primary', '--gateway', '127.0.0.1:9', '--tls', tls],
  );
  expect(said).toContain('lockstep init --from for-secondary.yaml');
  const carried = join(root, 'for-secondary.yaml');
  await copyFile(join(first.directory, 'for-secondary.yaml'), carried);
  await second.init('--from', carried);

  const servers = [first.serve('primary'), second.serve('secondary')];
  await Promise.all(servers.map((server) => server.line(/Server switched to ACTIVE \(/)));
  await Promise.all(servers.map((server) => server.line(/Server switched to PASSIVE \(/)));
  expect(await second.lockstep('status')).toMatch(/verdict +protected +protected/);
  expect(await second.lockstep('profiles', 'check')).toMatch(/are valid and match\.$/);

  const password = (await second.lockstep('user', 'add', 'ann', '--generate')).split('\n').at(-1) ?? '';
  return { root, first, second, hosts, servers, password };
}

test('on two machines that init has set up, pub and sub find the active server and trust its certificate', async () => {
  const { root, first, second, password } = await setUp('yes');
  await writeFile(join(root, 'password'), password);
  const login = ['-u', 'ann', '--password-file', join(root, 'password')];
  await second.lockstep('pub', 'try/it', 'hello', '-r', ...login);
  await first.lockstep('switchover');
  expect(await first.lockstep('sub', 'try/#', '-C', '1', ...login)).toContain('try/it hello');
  const stranger = ['--ca-file', TestAuthority.create().certificateFile];
  await expect(first.lockstep('pub', 'try/it', 'x', ...login, ...stranger)).rejects.toThrow(
    'LS_CLI_MQTT_CERTIFICATE',
  );
});

for (const tls of ['yes', 'no'])
  test(
    `two machines that init has set up (tls: ${tls}) protect each other, and clients reach whichever serves`,
    { tags: ['long'] },
    async () => {
      const { first, hosts, servers, password } = await setUp(tls);
      const client = (host: string): string[] => [
        ...['-h', host, '-u', 'ann', '-P', password, '-q', '1', '-t', 'try/it'],
        ...(tls === 'yes' ? ['-p', '8883', '--cafile', join(first.directory, 'ca.crt')] : []),
      ];
      const serving = servers[0]?.states().includes('ACTIVE') === true ? 'primary' : 'secondary';
      await run('mosquitto_pub', [...client(hosts[serving]), '-r', '-m', 'hello']);
      await first.lockstep('switchover');
      const other = serving === 'primary' ? 'secondary' : 'primary';
      const { stdout } = await run('mosquitto_sub', [...client(hosts[other]), '-C', '1', '-W', '60']);
      expect(stdout).toBe('hello\n');
    },
  );
