/**
 * npm installs Lockstep from its repository and from the packed file, for one project and globally. Needs the registry.
 * From the repository, it installs the last commit.
 *
 * @module-tag long
 */
import { lstat, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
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

test.each(Object.entries(SOURCES))('from %s into a project', async (_, source) => {
  const folder = await NpmProject.create();
  await folder.install(await source());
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
    const pair = folder.pair([join(prefix, 'bin/lockstep')]);
    await waitUntilUp(pair);
    await (round === 'first' ? folder.publish('one') : folder.expectDelivery('one'));
    pair.kill('SIGTERM');
    await pair.ended;
  }
});
