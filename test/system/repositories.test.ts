/**
 * Directories that two real servers keep in sync. Source: docs/features/repositories.md.
 *
 * @module-tag integration
 */
import { chmod, mkdir, open, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  waitForContents,
  contents,
  filesAsideOn,
  directoryOf,
  pairWithRepository,
  repositoriesOn,
  save,
} from '../support/processes/repository-pair.ts';

test('a folder is the same on both servers, follows the role, and loses nothing that anybody wrote', async () => {
  const pair = await pairWithRepository();
  await save(pair, 'primary', 'report.sh', 'echo one');
  await chmod(join(directoryOf(pair, 'primary'), 'report.sh'), 0o750);
  await save(pair, 'primary', 'app/deep/settings.yaml', 'a: 1');
  await chmod(join(directoryOf(pair, 'primary'), 'app'), 0o700);
  const { active, passive } = await pair.startBoth();
  expect(active).toBe('primary');
  const both = { 'app/deep/settings.yaml': 'a: 1', 'report.sh': 'echo one' };
  await waitForContents(pair, passive, both);
  expect((await stat(join(directoryOf(pair, passive), 'report.sh'))).mode & 0o777).toBe(0o750);

  const rightsOf = async (path: string) => (await stat(join(directoryOf(pair, passive), path))).mode & 0o777;
  expect(await rightsOf('app')).toBe(0o700);
  await chmod(join(directoryOf(pair, active), 'app/deep'), 0o750);
  await pair.until('the rights of a folder', async () =>
    (await rightsOf('app/deep')) === 0o750 ? true : null,
  );

  // A change and a removal.
  await save(pair, active, 'report.sh', 'echo two');
  await rm(join(directoryOf(pair, active), 'app'), { recursive: true });
  await waitForContents(pair, passive, { 'report.sh': 'echo two' });

  // A change on the wrong server.
  await save(pair, passive, 'report.sh', 'echo wrong side');
  for (const server of [active, passive])
    await pair.server(server).line(/report\.sh had been changed on the secondary, which is the standby/);
  await waitForContents(pair, passive, { 'report.sh': 'echo two' });
  const aside = await pair.run('repository aside', active, ['scripts']);
  expect(aside.output).toMatch(/secondary {2}report\.sh {2}\(15 B, created or changed there\)/);

  // The other server is now active, so its directory takes precedence, and nothing is copied back.
  expect((await pair.run('switchover', active)).code).toBe(0);
  await pair.waitUntilProtected();
  await save(pair, passive, 'new.sh', 'echo three');
  await waitForContents(pair, active, { 'new.sh': 'echo three', 'report.sh': 'echo two' });
  expect(await pair.run('repository sync', active, ['scripts'])).toMatchObject({ code: 0 });

  // An operator who may restore files can't read any others, and none with other permissions.
  const [listed] = await filesAsideOn(pair, passive);
  const place = { path: listed?.path ?? '', batch: listed?.batch ?? '', rights: listed?.rights ?? '' };
  for (const from of ['primary', 'secondary'] as const)
    for (const wrong of [
      { batch: '../..', path: 'repository' },
      { path: '../../repository' },
      { rights: '777' },
    ])
      expect(
        await pair
          .client(passive)
          .post('/repositories', { type: 'take', name: 'scripts', from, ...place, ...wrong }),
      ).toMatchObject({ kind: 'refused' });

  // Files that were set aside can be restored from either server.
  expect(await pair.run('repository aside', active, ['scripts', '--take', 'app/deep/settings.yaml'])).toEqual(
    {
      code: 0,
      output: 'restored app/deep/settings.yaml in scripts from the secondary',
    },
  );
  expect((await pair.run('log --on', passive)).output).not.toContain('only the active server');
  expect((await pair.run('log --on', passive)).output).toMatch(/take scripts: "app\/deep\/settings\.yaml"/);
  const all = { 'app/deep/settings.yaml': 'a: 1', 'new.sh': 'echo three', 'report.sh': 'echo two' };
  await waitForContents(pair, active, all);
  await waitForContents(pair, passive, all);

  const { output } = await pair.run('repository list', 'primary');
  expect(output).toMatch(
    /^scripts {2}\(generation \d+, 3 files, \d+ B\)\n {2}primary .*: is in sync on both servers\n {2}secondary .*: is in sync/,
  );
  expect((await pair.run('status', 'primary')).output).toMatch(
    /repository +scripts: is in sync on both servers/,
  );
});

test(
  'a disk that is not mounted removes nothing on the other server, and goes on when it is back',
  { tags: ['long'] },
  async () => {
    const pair = await pairWithRepository();
    await save(pair, 'primary', 'a', 'one');
    await pair.startBoth();
    await waitForContents(pair, 'secondary', { a: 'one' });
    const folder = directoryOf(pair, 'primary');
    await rename(folder, `${folder}.away`);
    await mkdir(folder);
    await pair.run('repository resume', 'primary', ['scripts']);
    await pair
      .server('primary')
      .line(/Repository scripts is not being synchronised: .* Check that its disk is mounted\./);
    expect(await contents(directoryOf(pair, 'secondary'))).toEqual({ a: 'one' });
    await rm(folder, { recursive: true });
    await rename(`${folder}.away`, folder);
    await save(pair, 'primary', 'a', 'two');
    await pair.server('primary').line(/Repository scripts goes on/);
    await waitForContents(pair, 'secondary', { a: 'two' });
    expect((await pair.run('log --on', 'primary')).output).toMatch(
      /has stopped repository scripts[^]*has resumed repository scripts/,
    );
  },
);

test(
  'each server finds its own address in the same file; a damaged copy is found by reading every byte',
  { tags: ['long'] },
  async () => {
    const pair = await pairWithRepository(', swap: site', [
      'swaps={ site: { primary: 10.0.0.1, secondary: 10.0.0.2 } }',
    ]);
    await save(pair, 'primary', 'site.conf', '10.0.0.1,10.0.0.2,10.0.0.10');
    await save(pair, 'primary', 'notes.txt', '10.0.0.1');
    const { active } = await pair.startBoth();
    expect(active).toBe('primary');
    await waitForContents(pair, 'secondary', {
      'notes.txt': '10.0.0.1',
      'site.conf': '10.0.0.2,10.0.0.1,10.0.0.10',
    });

    const copy = join(directoryOf(pair, 'secondary'), 'notes.txt');
    const { atime, mtime } = await stat(copy);
    const handle = await open(copy, 'r+');
    await handle.write('9', 0);
    await handle.utimes(atime, mtime);
    await handle.close();
    expect(await pair.run('repository sync', 'primary', ['scripts', '--whole'])).toMatchObject({ code: 0 });
    expect((await contents(directoryOf(pair, 'secondary')))['notes.txt']).toBe('10.0.0.1');

    // On the way back nothing differs, and a change of the secondary arrives in the primary's form.
    const generation = async () => (await repositoriesOn(pair, 'secondary'))[0]?.generation;
    const before = await generation();
    expect((await pair.run('switchover', 'primary')).code).toBe(0);
    await pair.waitUntilProtected();
    expect(await pair.run('repository sync', 'primary', ['scripts'])).toMatchObject({ code: 0 });
    expect(await generation()).toBe(before);
    await save(pair, 'secondary', 'site.conf', 'mine is 10.0.0.2');
    await waitForContents(pair, 'primary', { 'notes.txt': '10.0.0.1', 'site.conf': 'mine is 10.0.0.1' });
  },
);

test('partial copies a new application once, and leaves what is there', { tags: ['long'] }, async () => {
  const pair = await pairWithRepository(', sync: partial');
  await save(pair, 'primary', 'one/app', 'one');
  await save(pair, 'secondary', 'own/app', 'own');
  await pair.startBoth();
  const both = { 'one/app': 'one', 'own/app': 'own' };
  await waitForContents(pair, 'secondary', both);
  await save(pair, 'primary', 'one/app', 'changed');
  await save(pair, 'primary', 'two/app', 'two');
  await waitForContents(pair, 'secondary', { ...both, 'two/app': 'two' });
  await rm(join(directoryOf(pair, 'primary'), 'two'), { recursive: true });
  expect(await pair.run('repository sync', 'primary', ['scripts'])).toMatchObject({ code: 0 });
  expect((await pair.run('repository list', 'primary')).output).toMatch(/differs: one\/app/);
  expect((await pair.run('switchover', 'primary')).code).toBe(0);
  await pair.waitUntilProtected();
  expect(await pair.run('repository sync', 'primary', ['scripts'])).toMatchObject({ code: 0 });
  // It gets missing files, but not those that were removed there.
  expect(await contents(directoryOf(pair, 'primary'))).toEqual({ 'one/app': 'changed', 'own/app': 'own' });
  // An operator wants everything to be as on the active server.
  expect(await pair.run('repository sync', 'primary', ['scripts', '--whole'])).toMatchObject({ code: 0 });
  expect(await contents(directoryOf(pair, 'primary'))).toEqual({ ...both, 'two/app': 'two' });
});
