/**
 * Every way to install Lockstep with npm leads to a pair that accepts a message, or to one sentence that
 * explains what is missing. An upgrade keeps the stored data. Needs the registry. Source:
 * docs/operate/upgrade.md.
 *
 * @module-tag integration
 */
import { chmod, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../src/profile/index.ts';
import { NpmProject, waitUntilUp, packed } from '../support/processes/npm-project.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';

let today = '';

beforeAll(async () => {
  today = await packed(projectDirectory);
  return () => rm(dirname(today), { recursive: true });
});

test('from a package file: a pair that takes a message and restarts, and hints that name commands which are there', async () => {
  const folder = await NpmProject.create();
  await folder.install(today);
  const pair = folder.pair();
  await waitUntilUp(pair);
  await folder.publish('one');
  await folder.expectDelivery('one');
  expect(await pair.line(/ {2}status /)).toContain('  lockstep status --profile');
  expect(await readdir(join(folder.path, 'state/lockstep'))).toContain('haprofile1');
  expect(await folder.command('restart', 'secondary')).toContain('secondary is running again');
  expect(await folder.command('web', '--on', 'primary')).toMatch(/^http:.*#in=/);
});

test('without the scripts of packages: one sentence says what is missing', { tags: ['long'] }, async () => {
  const folder = await NpmProject.create();
  await folder.install('--ignore-scripts', today);
  const pair = folder.pair();
  expect(await pair.ended).toBe(1);
  const told = pair.lines.filter((line) => !line.startsWith('pair '));
  expect(told).toHaveLength(2);
  for (const line of told) expect(line).toMatch(/npm rebuild fs-ext .*\[LS_CLI_ADDON\]$/);
});

test.runIf(process.getuid?.() === 0)(
  'installed for everybody, it runs for somebody who is not root',
  { tags: ['long'] },
  async () => {
    const folder = await NpmProject.create();
    await folder.install('--global', '--prefix', join(folder.path, 'all'), today);
    await mkdir(join(folder.path, 'state'));
    await chmod(join(folder.path, 'state'), 0o777);
    await chmod(folder.path, 0o755);
    const nobody = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'];
    await waitUntilUp(folder.pair([...nobody, join(folder.path, 'all/bin/lockstep')]));
    await folder.publish('one');
  },
);

test(
  'an upgrade leaves every message of stores that are inside the program',
  { tags: ['long'] },
  async ({ skip }) => {
    const program = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const released = join(dirname(program), '../..');
    const last = await packed(released);
    onTestFinished(() => rm(dirname(last), { recursive: true }));
    const folder = await NpmProject.create(released);
    await folder.install(last);
    const before = folder.pair();
    await waitUntilUp(before);
    await folder.publish('one');
    before.kill('SIGTERM');
    await before.ended;
    // The first release kept them there.
    await rename(join(folder.path, 'state/lockstep'), join(folder.path, 'node_modules/lockstep-mq/run'));
    await folder.install(today);
    await waitUntilUp(folder.pair());
    await folder.expectDelivery('one');
  },
);
