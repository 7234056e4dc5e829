/**
 * npm installs Lockstep from its repository and from the packed file, for one project and globally. Needs the registry.
 * From the repository, it installs the last commit.
 *
 * @module-tag long
 */
import { readdirSync, readFileSync } from 'node:fs';
import { lstat, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { UNBUNDLED } from '../../scripts/build/libraries.ts';
import { lockedLibraries } from '../../scripts/build/lock-file.ts';
import { idOf, manifestIn } from '../../scripts/build/sbom.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { NpmProject, waitUntilUp, packed } from '../support/processes/npm-project.ts';

const SOURCES = {
  'a git URL': async (): Promise<string> => `git+file://${projectDirectory.replace(/\/$/, '')}`,
  'the packed file': async (): Promise<string> => {
    const file = await packed(projectDirectory);
    onTestFinished(() => rm(dirname(file), { recursive: true }));
    return file;
  },
};

/** Compares the packages below this directory that Lockstep loads with the lock file. */
function expectTestedVersions(directory: string): void {
  const installed = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => /node_modules\/(@[^/]+\/)?(?!lockstep-mq)[^@/]+\/package\.json$/.test(path))
    .map((path) => idOf(manifestIn(join(directory, dirname(path)))));
  const tested = lockedLibraries(UNBUNDLED);
  const loaded = installed.filter((id) => tested.some(({ name }) => id.startsWith(`${name}@`)));
  expect(loaded.join(' ')).toContain('lmdb@');
  expect(loaded.filter((id) => !tested.map(idOf).includes(id))).toEqual([]);
}

test.each(Object.entries(SOURCES))('from %s into a project', async (_, source) => {
  const folder = await NpmProject.create();
  await folder.install(await source());
  expectTestedVersions(folder.path);
  await waitUntilUp(folder.pair());
  await folder.publish('one');
  await folder.expectDelivery('one');
});

test.each(Object.entries(SOURCES))('from %s with --global, and again over that', async (_, source) => {
  const folder = await NpmProject.create();
  const prefix = join(folder.path, 'all');
  for (const round of ['first', 'second']) {
    await folder.install('--global', '--prefix', prefix, await source());
    expect((await lstat(join(prefix, 'lib/node_modules/lockstep-mq'))).isDirectory()).toBe(true);
    expectTestedVersions(prefix);
    const pair = folder.pair([join(prefix, 'bin/lockstep')]);
    await waitUntilUp(pair);
    await (round === 'first' ? folder.publish('one') : folder.expectDelivery('one'));
    pair.kill('SIGTERM');
    await pair.ended;
  }
});

for (const major of [10, 11, 12])
  test.each(Object.entries(SOURCES))(
    `from %s with npm ${major} and the flags of the manual`,
    async (name, source) => {
      const [page, pattern] =
        name === 'a git URL'
          ? ['docs/setup/install.md', /npm install (--.*) git\+/]
          : ['README.md', /npm install (--.*) "/];
      const flags = pattern.exec(readFileSync(page, 'utf8'))[1].split(' ');
      const folder = await NpmProject.create();
      await folder.install(`npm@${major}`);
      const prefix = join(folder.path, 'all');
      await folder.install(...flags, '--prefix', prefix, await source());
      expectTestedVersions(prefix);
      await waitUntilUp(folder.pair([join(prefix, 'bin/lockstep')]));
      await folder.publish('one');
    },
  );
