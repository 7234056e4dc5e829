/**
 * Directories that had files before they became repositories, and a server with an earlier release. Source:
 * docs/features/repositories.md.
 *
 * @module-tag integration
 */
import { chmod, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  waitForContents,
  contents,
  directoryOf,
  pairWithRepository,
  save,
} from '../support/processes/repository-pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';

test('where both servers have other files nothing is copied until somebody says which count; the others are set aside', async () => {
  const pair = await pairWithRepository();
  await save(pair, 'primary', 'report.sh', 'old');
  await save(pair, 'primary', 'same.sh', 'same');
  await save(pair, 'secondary', 'report.sh', 'new');
  await save(pair, 'secondary', 'same.sh', 'same');
  const { active } = await pair.startBoth();
  expect(active).toBe('primary');
  await pair
    .server(active)
    .line(
      /Repository scripts is not being synchronised: both servers have files of their own: 1 file differs \(report\.sh\)/,
    );
  const { output } = await pair.run('repository list', active);
  expect(output).toMatch(/secondary .*: has files of its own: 1 file differs \(report\.sh\)/);
  // Its other file is the same on both.
  expect(output).not.toMatch(/differs: /);
  expect((await contents(directoryOf(pair, 'primary')))['report.sh']).toBe('old');
  expect((await contents(directoryOf(pair, 'secondary')))['report.sh']).toBe('new');

  expect(await pair.run('repository sync', active, ['scripts', '--from', 'secondary'])).toMatchObject({
    code: 0,
  });
  for (const server of ['primary', 'secondary'] as const)
    await waitForContents(pair, server, { 'report.sh': 'new', 'same.sh': 'same' });
  expect((await pair.run('repository aside', active, ['scripts'])).output).toMatch(/primary +report\.sh/);
  // Now there is a copy, and the active server's files take precedence.
  expect((await pair.run('repository sync', active, ['scripts', '--from', 'secondary'])).output).toMatch(
    /the files on the primary take precedence because it is active/,
  );
});

test('beside the last release, files go both ways', { tags: ['long'] }, async ({ skip }) => {
  const previous = (await releasedProgram(LAST_RELEASE)) ?? skip();
  const pair = await pairWithRepository();
  pair.hosts.secondary = { ...pair.hosts.secondary, main: previous };
  await save(pair, 'primary', 'secrets/key', 'one');
  await chmod(join(directoryOf(pair, 'primary'), 'secrets'), 0o700);
  const { active } = await pair.startBoth();
  expect(active).toBe('primary');
  await waitForContents(pair, 'secondary', { 'secrets/key': 'one' });
  expect((await pair.run('switchover', 'primary')).code).toBe(0);
  await pair.waitUntilProtected();
  await save(pair, 'secondary', 'other/key', 'two');
  await waitForContents(pair, 'primary', { 'other/key': 'two', 'secrets/key': 'one' });
  expect((await stat(join(directoryOf(pair, 'primary'), 'secrets'))).mode & 0o777).toBe(0o700);
  expect((await pair.run('switchover', 'secondary')).code).toBe(0);
  await pair.waitUntilProtected();
  await save(pair, 'primary', 'secrets/key', 'three');
  await waitForContents(pair, 'secondary', { 'other/key': 'two', 'secrets/key': 'three' });
  expect(await pair.run('repository sync', 'primary', ['scripts'])).toMatchObject({ code: 0 });
});
