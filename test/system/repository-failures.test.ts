/**
 * Repositories with a full disk, a server that dies during a copy, and people who save files at the wrong
 * moment. Source: docs/features/repositories.md.
 *
 * @module-tag integration
 */
import { chmod, chown, mkdir, open, readdir, rm, symlink, unlink, writeFile } from 'node:fs/promises';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { killedInBuilds } from '../support/processes/repository-builds.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import {
  waitForContents,
  contents,
  directoryOf,
  pairWithRepository,
  save,
  savedAsByVim,
} from '../support/processes/repository-pair.ts';
import { canMount, smallDisks } from '../support/machines/small-disks.ts';
import { Traffic } from '../support/processes/traffic.ts';

const MIB = 1024 * 1024;

test.runIf(canMount)(
  'a full disk stops one repository, which is told once, while messages go on; with room again both are alike without an order',
  { tags: ['long'] },
  async () => {
    const pair = await pairWithRepository('', [
      'triggers={ full: { on: synchronisation, when: { success: no }, message: { topic: alarm, payload: "{{server}}: {{why}}" } } }',
    ]);
    const disks = await smallDisks(pair, 300, {
      primary: directoryOf(pair, 'primary'),
      secondary: directoryOf(pair, 'secondary'),
    });
    const { active, passive } = await pair.startBoth();
    const told: string[] = [];
    const operator = connect(pair, { clientId: 'operator' });
    onTestFinished(() => operator.endAsync(true));
    await connected(operator);
    operator.on('message', (_, payload) => void told.push(payload.toString()));
    await operator.subscribeAsync('alarm', { qos: 1 });
    const traffic = await Traffic.start(pair, 100);

    const becomes = (text: string) =>
      pair.until('both alike', async () =>
        JSON.stringify(await contents(disks.seen(passive))) === JSON.stringify({ 'start.sh': text })
          ? true
          : null,
      );
    await writeFile(join(disks.seen(active), 'start.sh'), 'echo');
    await becomes('echo');
    const ballast = join(disks.seen(passive), '.lockstep', 'ballast');
    await writeFile(ballast, Buffer.alloc(60 * MIB));
    await writeFile(join(disks.seen(active), 'start.sh'), 'echo one');
    await pair.server(passive).line(/Repository scripts is not being synchronised: not enough disk space/);
    await pair.until('the alarm', async () => (told.length > 0 ? true : null));
    // It retries repeatedly, with less space each time.
    for (let tries = 0; tries < 3; tries += 1) {
      await writeFile(`${ballast}${tries}`, Buffer.alloc(MIB));
      await pair.run('repository resume', passive, ['scripts']);
      await traffic.waitForAcks();
    }
    expect(told).toEqual([expect.stringMatching(new RegExp(`^${passive}: not enough disk space: `))]);
    for (const name of await readdir(join(disks.seen(passive), '.lockstep')))
      if (name.startsWith('ballast')) await unlink(join(disks.seen(passive), '.lockstep', name));
    await becomes('echo one');
    await pair.server(passive).line(/Repository scripts goes on/);
    expect(told).toHaveLength(1);
    await traffic.expectNothingLost();
  },
);

test(
  'files that were removed while the other server was off stay removed, whichever server is active',
  { tags: ['long'] },
  async () => {
    const pair = await pairWithRepository();
    await save(pair, 'primary', 'application/run.sh', 'echo');
    await save(pair, 'primary', 'other', 'stays');
    const { active, passive } = await pair.startBoth();
    await waitForContents(pair, passive, { 'application/run.sh': 'echo', other: 'stays' });
    pair.server(passive).kill('SIGTERM');
    await pair.server(passive).ended;
    await pair.waitForState(active, 'STANDALONE');
    await rm(join(directoryOf(pair, active), 'application'), { recursive: true });
    pair.start(passive);
    await pair.waitUntilProtected();
    await waitForContents(pair, passive, { other: 'stays' });
    for (const server of [active, passive]) {
      expect((await pair.run('switchover', server)).code).toBe(0);
      await pair.waitUntilProtected();
      expect(await pair.run('repository sync', server, ['scripts'])).toMatchObject({ code: 0 });
      for (const each of [active, passive])
        expect(await contents(directoryOf(pair, each))).toEqual({ other: 'stays' });
    }
  },
);

test(
  'a server that takes over during a build has the complete files of one build, and the rest is set aside on the other',
  { tags: ['long'] },
  async () => {
    const outcomes = await killedInBuilds({
      files: 100,
      rounds: 3,
      buildMs: 100,
      settleMs: 700,
      moment: (round) => [0.05, 0.6, 0.95][round] ?? 1,
    });
    expect(outcomes.former).toBeGreaterThan(0);
  },
);

test(
  'while a large file is copied into the folder slowly, what an editor saves arrives, and nothing half',
  { tags: ['long'] },
  async () => {
    const pair = await pairWithRepository();
    const { active, passive } = await pair.startBoth();
    const [here, there] = [directoryOf(pair, active), directoryOf(pair, passive)];
    await pair.until('the folder', () => readdir(here).catch(() => null));
    const seen = new Set<string>();
    const look = setInterval(() => {
      void readdir(there).then(
        (names) => names.forEach((name) => seen.add(name)),
        () => undefined,
      );
    }, 10);
    onTestFinished(() => clearInterval(look));
    const large = await open(join(here, 'large.iso'), 'w');
    let isStopped = false;
    const copying = (async () => {
      while (!isStopped) {
        await large.write(Buffer.alloc(64 * 1024, 1));
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
      await large.close();
    })();
    for (const text of ['echo one', 'echo two']) {
      await savedAsByVim(here, 'start.sh', text);
      await waitForContents(pair, passive, { 'start.sh': text });
    }
    isStopped = true;
    await copying;
    await pair.until('the large file', async () => (seen.has('large.iso') ? true : null));
    expect(await contents(there)).toEqual(await contents(here));
    expect([...seen].filter((name) => name !== '.lockstep').sort()).toEqual(['large.iso', 'start.sh']);
  },
);

test('names and contents as people have them arrive as they are, and what does not is listed with the cause', async () => {
  const pair = await pairWithRepository();
  const { active, passive } = await pair.startBoth();
  const here = directoryOf(pair, active);
  await pair.until('the folder', () => readdir(here).catch(() => null));
  const names = [
    'Übersicht.txt',
    'Übersicht.txt'.normalize('NFD'),
    'two words  and more ',
    'two\nlines',
    'quotes \' and " and $(date) `date`',
    '-rf',
    'Readme',
    'README',
    'back\\slash',
    'tab\tbed',
    '☃ 日本語',
    'a:b*c?',
  ];
  for (const name of names) await save(pair, active, name, `this is ${JSON.stringify(name)}`);
  await save(pair, active, 'empty', '');
  await save(pair, active, 'large/zeros', '\0'.repeat(MIB));
  await mkdir(join(here, 'empty folder'));
  await symlink('Readme', join(here, 'link'));
  await symlink('nowhere', join(here, 'broken'));
  await symlink('/etc/hostname', join(here, 'outside'));
  await writeFile(Buffer.concat([Buffer.from(`${here}/latin-`), Buffer.from([0xfc])]), 'x');
  await pair.until('everything on the other server', async () => {
    const found = await readdir(directoryOf(pair, passive)).catch((): string[] => []);
    return [...names, 'empty', 'large', 'link', 'broken'].every((name) => found.includes(name)) ? true : null;
  });
  expect(await pair.run('repository sync', active, ['scripts'])).toMatchObject({ code: 0 });
  for (const name of names)
    expect(
      await open(join(directoryOf(pair, passive), name)).then(async (file) => {
        const text = await file.readFile('utf8');
        await file.close();
        return text;
      }),
    ).toBe(`this is ${JSON.stringify(name)}`);
  expect((await readdir(directoryOf(pair, passive))).sort()).toEqual(
    ['.lockstep', ...names, 'empty', 'large', 'link', 'broken'].sort(),
  );
  const { output } = await pair.run('repository list', active);
  expect(output).toMatch(/not copied: outside: it points outside the directory, to \/etc\/hostname/);
  expect(output).toMatch(/not copied: 'latin-.*': its name is not UTF-8/);
});

const canHaveOwnUser = spawnSync('unshare', ['--user', '--map-root-user', 'true']).status === 0;

test.runIf(canHaveOwnUser)(
  'what the server may not read is listed with the cause, and copied once somebody gives it the right',
  { tags: ['long'] },
  async () => {
    const pair = await pairWithRepository();
    // Root of its own namespace can read root's files, but no others.
    pair.hosts.primary = { ...pair.hosts.primary, command: ['unshare', '--user', '--map-root-user'] };
    await save(pair, 'primary', 'mine', 'mine');
    await save(pair, 'primary', 'theirs', 'theirs');
    await save(pair, 'primary', 'folder/theirs', 'theirs');
    const theirs = ['theirs', 'folder'].map((name) => join(directoryOf(pair, 'primary'), name));
    for (const path of theirs) {
      await chown(path, 12_345, 12_345);
      await chmod(path, 0o700);
    }
    expect((await pair.startBoth()).active).toBe('primary');
    await waitForContents(pair, 'secondary', { mine: 'mine' });
    const { output } = await pair.run('repository list', 'primary');
    expect(output).toMatch(/not copied: theirs: it can't be read \(EACCES\)/);
    expect(output).toMatch(/not copied: folder: it can't be read \(EACCES\)/);
    expect(pair.transcript()).not.toMatch(/does not report every change/);
    for (const path of theirs) await chmod(path, 0o755);
    await waitForContents(pair, 'secondary', { 'folder/theirs': 'theirs', mine: 'mine', theirs: 'theirs' });
  },
);

test.runIf(canHaveOwnUser)(
  'where the system has too few watches, the console names the setting, and changes are found by looking',
  async () => {
    const pair = await pairWithRepository('', ['synchronisation.scanInterval=2000']);
    const few = 'echo 20 > /proc/sys/user/max_inotify_watches && exec "$0" "$@"';
    pair.hosts.primary = {
      ...pair.hosts.primary,
      command: ['unshare', '--user', '--map-root-user', 'sh', '-c', few],
    };
    const wanted: Record<string, string> = {};
    for (let folder = 10; folder < 60; folder += 1) {
      wanted[`application-${folder}/settings`] = 'one';
      await save(pair, 'primary', `application-${folder}/settings`, 'one');
    }
    expect((await pair.startBoth()).active).toBe('primary');
    await pair.server('primary').line(/does not report every change .*fs\.inotify\.max_user_watches/);
    await waitForContents(pair, 'secondary', wanted);
    for (const folder of [10, 59]) {
      wanted[`application-${folder}/settings`] = 'two';
      await save(pair, 'primary', `application-${folder}/settings`, 'two');
    }
    await waitForContents(pair, 'secondary', wanted);
  },
);
