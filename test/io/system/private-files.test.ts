/** Only its owner can read what a server stores, whatever the umask is. */
import { appendFile, chmod, chown, mkdir, readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { seq } from '../../../src/core/pair/index.ts';
import { rotatingFile } from '../../../src/io/log/index.ts';
import { openStoreRoot } from '../../../src/io/store/index.ts';
import { SystemRandom } from '../../../src/io/system/index.ts';
import { freshDirectory, LogList, program, smallJournal } from '../journal/disk-fixture.ts';

function withUmask(mask: number): void {
  const former = process.umask(mask);
  onTestFinished(() => void process.umask(former));
}

/** Returns all files and directories that other users can access in any way. */
async function openBelow(path: string): Promise<string[]> {
  const names = ['.', ...(await readdir(path, { recursive: true }))];
  const modes = await Promise.all(names.map(async (name) => (await stat(join(path, name))).mode));
  return names.filter((_, n) => ((modes[n] ?? 0) & 0o077) !== 0);
}

/** Uses a store like a server, and replaces it with another, which sets the first aside. */
async function use(path: string, log = new LogList()): Promise<void> {
  const root = openStoreRoot(path, { random: new SystemRandom(), log, journal: smallJournal, program });
  const store = await root.open();
  await store.state.checkpoint([{ key: Buffer.from('key'), value: Buffer.from('value') }], seq(0));
  const next = await root.begin({ last: store.journal.last, chain: 0, epochs: [] }, 'a pair' as never);
  await next.saveIdentity({ ...next.identity, isComplete: true });
  await root.swap(store, next, 'a trial');
  await next.close();
}

test('a store and what it keeps aside are private, also if an earlier release made them readable', async () => {
  withUmask(0);
  const path = join(await freshDirectory(), 'a/store');
  await use(path);
  expect((await readdir(path)).some((name) => name.includes('.aside-'))).toBe(true);
  expect(await openBelow(path)).toEqual([]);
  for (const name of ['.', ...(await readdir(path, { recursive: true }))]) {
    const file = join(path, name);
    await chmod(file, (await stat(file)).isDirectory() ? 0o755 : 0o644);
  }
  const log = new LogList();
  await use(path, log);
  expect([await openBelow(path), log.lines]).toEqual([[], []]);
});

test('what else lies in the directory of the stores keeps its permissions, and stays within reach', async () => {
  withUmask(0o022);
  const path = await freshDirectory();
  await chmod(path, 0o755);
  await mkdir(join(path, 'share'));
  await writeFile(join(path, 'share/report.sh'), '', { mode: 0o755 });
  await use(path);
  const open = await openBelow(path);
  expect(open.sort()).toEqual(['.', 'share', 'share/report.sh']);
});

/** Returns the path of a new log, and a function that writes a line and returns the file's permissions. */
async function newLog() {
  withUmask(0o022);
  const path = join(await freshDirectory(), 'logs/server.log');
  const written = async (line: string): Promise<number> => {
    const file = rotatingFile({
      path,
      sizeMax: 10,
      filesMax: 3,
      failed: (error) => expect(error).toBeNull(),
    });
    file.write(line);
    await new Promise<void>((settle) => void file.end(settle));
    return (await stat(path)).mode & 0o777;
  };
  return { path, written };
}

test('a log is private; what its owner gave to a group it keeps, also when it is rotated', async () => {
  const { path, written } = await newLog();
  expect(await written('one\n')).toBe(0o600);
  await chmod(path, 0o644);
  await appendFile(path, 'of an earlier release\n');
  expect(await written('two\n')).toBe(0o600);
  await chmod(path, 0o640);
  expect(await written('three and more\n')).toBe(0o640);
  expect((await stat(`${path}.1`)).mode & 0o777).toBe(0o640);
});

test.runIf(process.getuid?.() === 0)(
  'a log keeps its group when it is rotated',
  { tags: ['integration'] },
  async () => {
    const { path, written } = await newLog();
    await written('the first line\n');
    await chmod(path, 0o640);
    await chown(path, 0, 4);
    expect(await written('once more\n')).toBe(0o640);
    expect((await stat(path)).gid).toBe(4);
  },
);
