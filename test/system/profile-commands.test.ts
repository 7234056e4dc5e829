/**
 * `lockstep profiles check` and `show` on a copy of the shipped profiles. Source: docs/setup/share.md.
 *
 * @module-tag slow
 */
import { spawnSync } from 'node:child_process';
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

async function copyOfShipped() {
  const home = await scratchDirectory('profiles');
  await cp(join(projectDirectory, 'profiles/haprofile1'), home, { recursive: true });
  const file = join(home, 'secondary/peer.yaml');
  return {
    file,
    edit: async (from: string | RegExp, to: string) =>
      writeFile(file, (await readFile(file, 'utf8')).replace(from, to)),
    run: (...words: string[]) =>
      spawnSync(
        process.execPath,
        [join(projectDirectory, 'dist/cli/main.js'), 'profiles', ...words, '--profile', home],
        {
          env: { ...process.env, LOCKSTEP_HOME: home },
          encoding: 'utf8',
        },
      ),
  };
}

test('check accepts the shipped profiles before their first start, but no other lock directory that is missing', async () => {
  const { edit, run } = await copyOfShipped();
  expect(run('check')).toMatchObject({ status: 0, stderr: '' });
  await edit('share/lock.lck', 'mount/lock.lck');
  expect(run('check').stderr).toContain('LS_PROFILE_LOCK_DIRECTORY');
});

test('check names the hosts that are left, with their lines, beside the errors', async () => {
  const { file, edit, run } = await copyOfShipped();
  await edit('host: 127.0.0.1', 'host: 192.0.2.1');
  const { status, stdout, stderr } = run('check');
  expect([status, stderr]).toEqual([3, expect.stringContaining('LS_PROFILE_SECRET')]);
  const lines = (await readFile(file, 'utf8')).split('\n');
  const line = lines.findIndex((text) => text.startsWith('admin:')) + 2;
  expect(stdout).toContain(`${file}:${line}:9: admin.host is 127.0.0.1. Use the address of the secondary`);
});

test('show prints every key, and a secret only on request', async () => {
  const { edit, run } = await copyOfShipped();
  await edit(/secret: .*/, 'secret: a-secret-of-our-own');
  const hidden = run('show', 'secondary');
  expect(hidden.stdout).toMatch(
    /^server: secondary\n[^]*^ {2}secret: \[hidden\]\n[^]*^ {2}peerTimeout: 3 s$/m,
  );
  expect([hidden.status, hidden.stderr]).toEqual([0, expect.stringContaining('--secrets')]);
  const whole = run('show', '--on', 'secondary', '--secrets');
  expect([whole.stdout, whole.stderr]).toEqual([
    hidden.stdout.replace('[hidden]', 'a-secret-of-our-own'),
    '',
  ]);
});

test('check lists warnings apart from errors, show prints them too, and an empty profile is called so', async () => {
  const { file, edit, run } = await copyOfShipped();
  const shipped = await readFile(file, 'utf8');
  const warned = `${shipped}mqtt: { backlogSizeMax: "1,500 MB" }\n`;
  await writeFile(file, warned);
  expect(run('show', 'secondary').stderr).toMatch(/log warnings[^]*backlogSizeMax/);
  await edit(/$/, 'stomp: { nonsense: 1 }\n');
  expect(run('check').stderr).toMatch(/would not start.*\n.*nonsense.*\n.*log warnings.*\n.*backlogSizeMax/);
  await writeFile(file, '# nothing yet\n');
  expect(run('check').stderr).toMatch(/would not start.*\n.*has no settings.*LS_PROFILE_EMPTY]\n$/);
});

test('set changes both files while the servers are stopped', async () => {
  const { file, run } = await copyOfShipped();
  await mkdir(join(file, '../../share'));
  const { status, stdout } = run('set', 'mqtt.qosMax=1');
  expect([status, stdout]).toEqual([0, expect.stringContaining('The secondary is stopped')]);
  expect(await readFile(file, 'utf8')).toContain('qosMax: 1');
});
