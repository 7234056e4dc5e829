/** A directory on a real disk: what is read, what is installed, and what is kept of the earlier files. */
import { createHash } from 'node:crypto';
import {
  chmod,
  mkdir,
  readdir,
  readFile,
  readlink,
  rm,
  stat,
  symlink,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  ignoreMatcher,
  LINK,
  addressSwapper,
  type Manifest,
} from '../../../../src/features/repositories/core/index.ts';
import { DiskDirectory, BlockingReader } from '../../../../src/features/repositories/io/index.ts';
import { SystemClock } from '../../../../src/io/system/index.ts';
import { encodeFiles } from '../../../../src/features/repositories/runtime/file-stream.ts';
import { Installer } from '../../../../src/features/repositories/runtime/installer.ts';
import { Inventory } from '../../../../src/features/repositories/runtime/inventory.ts';
import { scratchDirectory } from '../../../support/scratch-directory.ts';

async function freshFolder(more = {}) {
  const home = await scratchDirectory('folder');
  const path = join(home, 'folder');
  const deps = {
    path,
    isIgnored: ignoreMatcher([]),
    swap: null,
    knownMarkerFile: join(home, 'memory'),
    scanIntervalMs: 600_000,
    asideTimeMs: 1e9,
    asideSizeMax: 1e9,
    clock: new SystemClock(),
    reader: new BlockingReader(),
    onWatchFailure: () => undefined,
    ...more,
  };
  const folder = new DiskDirectory(deps);
  await folder.marker();
  const save = async (file: string, text: string) => {
    await mkdir(dirname(join(path, file)), { recursive: true });
    await writeFile(join(path, file), text);
  };
  return { folder, path, save, again: () => new DiskDirectory(deps) };
}

const NEVER = { print: '', size: 0, rights: '644' };

async function* bytesOf(text: string) {
  yield Buffer.from(text);
}
/** Writes a text there, as an installation does. */
async function placed(folder: DiskDirectory, path: string, text: string, rights = '644') {
  const hash = (await folder.stage(null, bytesOf(text))) ?? '';
  await folder.install(
    { path, hash, size: text.length, rights },
    { batch: '20300101T000000000Z', former: 'foreign' },
    true,
  );
  await folder.flush();
}

test('after a change anywhere the next look finds it, though it looks only where the system told of one', async () => {
  const { folder, save, path } = await freshFolder();
  await save('a/b/one', '1');
  await save('c/two', '2');
  let changes = 0;
  let told: () => void = () => undefined;
  onTestFinished(folder.watch(() => ((changes += 1), told())));
  const next = () => new Promise<void>((settle) => (told = settle));
  const names = async () => [...(await folder.scan(false)).files.keys()].sort();
  expect(await names()).toEqual(['a/b/one', 'c/two']);
  const first = (await folder.scan(false)).files.get('a/b/one')?.print;

  const changed = next();
  await save('a/b/one', 'one');
  await changed;
  expect((await folder.scan(false)).files.get('a/b/one')?.print).not.toBe(first);

  // A directory that replaces another needs its own watch.
  const gone = next();
  await rm(join(path, 'a'), { recursive: true });
  await gone;
  await save('a/b/three', '3');
  expect(await names()).toEqual(['a/b/three', 'c/two']);
  await folder.scan(false);
  const late = next();
  await save('a/b/four', '4');
  await late;
  expect(await names()).toEqual(['a/b/four', 'a/b/three', 'c/two']);
  expect(changes).toBeGreaterThan(2);
});

test('what is replaced is kept, and what is put in place needs no second reading', async () => {
  const { folder, save, path } = await freshFolder();
  await save('x/file', 'old');
  await placed(folder, 'x/file', 'new', '750');
  expect(await readFile(join(path, 'x/file'), 'utf8')).toBe('new');
  expect((await folder.scan(true)).files.get('x/file')).toMatchObject({ rights: '750', size: 3 });
  const [kept] = await folder.listAside();
  expect(kept).toMatchObject({ path: 'x/file', former: 'foreign', size: 3 });
  await folder.remove('x/file', { batch: '20300101T000000001Z', former: 'known' });
  expect([...(await folder.scan(true)).files]).toEqual([]);
  expect((await folder.listAside()).map(({ former }) => former)).toEqual(['known', 'foreign']);
});

test('a link on the way leads nothing outside of the folder', async () => {
  const { folder, path } = await freshFolder();
  const outside = await scratchDirectory('outside');
  await symlink(outside, join(path, 'x'));
  await expect(placed(folder, 'x/file', 'new')).rejects.toThrow(/is not a directory on this server/);
  expect([...(await folder.scan(true)).leftOut]).toEqual([
    ['x', expect.stringMatching(/^it points outside the directory/)],
  ]);
});

test('a link that leads outside through another one is not seen as a file to copy', async () => {
  const { folder, path, save } = await freshFolder();
  await save('a/b/file', 'x');
  await symlink('../..', join(path, 'a/b/top'));
  await symlink('b/top/../outside', join(path, 'a/out'));
  const { files, leftOut } = await folder.scan(true);
  expect([[...files.keys()].sort(), [...leftOut.keys()]]).toEqual([['a/b/file', 'a/b/top'], ['a/out']]);
});

test('links that lead out of the folder are not made, whatever the other server sends', async () => {
  const { folder: directory, path } = await freshFolder();
  const links = {
    absolute: '/etc',
    above: '../outside',
    'in/top': '..',
    through: 'in/top/../outside',
    within: 'in/top',
  };
  const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex');
  const contents = new Map(Object.values(links).map((target) => [hashOf(target), target]));
  const list: Manifest = new Map(
    Object.entries(links).map(([link, target]) => [
      link,
      { path: link, hash: hashOf(target), size: target.length, rights: LINK },
    ]),
  );
  async function* sent(hashes: readonly string[]) {
    for (const hash of hashes) {
      const text = contents.get(hash) ?? '';
      yield { hash, content: { size: text.length, bytes: bytesOf(text) } };
    }
  }
  const clock = new SystemClock();
  const inventory = new Inventory(directory, clock);
  const installer = new Installer({
    directory,
    inventory,
    sync: () => 'full',
    clock,
    fetchManifest: () => Promise.reject(new Error('the list is here')),
    fetchFiles: async (hashes) => encodeFiles(sent(hashes)),
    throwIfEnded: () => undefined,
  });
  await installer.install(await inventory.storeManifest(list), list, await inventory.differences(list));
  expect((await readdir(path)).filter((name) => !name.startsWith('.')).sort()).toEqual(['in', 'within']);
  expect([await readlink(join(path, 'in/top')), await readlink(join(path, 'within'))]).toEqual([
    '..',
    'in/top',
  ]);
  await inventory.differences(list);
  expect([...inventory.leftOut.keys()].sort()).toEqual(['above', 'absolute', 'through']);
});

test('who may look into a folder is seen, given, and holds for what is set aside from it', async () => {
  const { folder, path, save } = await freshFolder();
  await save('secrets/key', 'x');
  await mkdir(join(path, 'empty'));
  await chmod(join(path, 'secrets'), 0o2710);
  await chmod(path, 0o755);
  const rights = async () => Object.fromEntries((await folder.scan(false)).directories);
  expect(await rights()).toEqual({ '/': '755', 'secrets/': '710' });
  const row = { path: 'secrets/', hash: '', size: 0, rights: '700' };
  expect(await folder.installDirectory(row)).toBeNull();
  expect(await folder.installDirectory({ ...row, path: 'new/below/', rights: '750' })).toBeNull();
  expect(await rights()).toEqual({ '/': '755', 'secrets/': '700' });
  expect((await stat(join(path, 'secrets'))).mode & 0o7777).toBe(0o2700);
  expect((await stat(join(path, 'new/below'))).mode & 0o7777).toBe(0o750);
  await placed(folder, 'secrets/key', 'y');
  for (const own of ['aside', 'new']) expect((await stat(join(path, '.lockstep', own))).mode & 0o77).toBe(0);
});

test('a file that gets other contents of the same size and with the same time is another one', async () => {
  const { folder, path, save } = await freshFolder();
  const released = new Date('1985-10-26T08:15:00Z');
  const seen = async (text: string) => {
    await save('version', text);
    await utimes(join(path, 'version'), released, released);
    return (await folder.scan(true)).files.get('version')?.print;
  };
  expect(await seen('1.0.1')).not.toBe(await seen('1.0.2'));
});

test('addresses change places in texts of any encoding, and nothing else does', async () => {
  const swap = {
    isIn: () => true,
    swap: addressSwapper([{ primary: '10.0.0.1', secondary: '10.0.0.2' }]),
  };
  const { folder, path } = await freshFolder({ swap });
  const told = async (bytes: Buffer) => {
    await writeFile(join(path, 'site.conf'), bytes);
    const pieces: Uint8Array[] = [];
    for await (const piece of (await folder.read('site.conf')).bytes) pieces.push(piece);
    return Buffer.concat(pieces);
  };
  const [here, there] = ['Büro 10.0.0.2\n', 'Büro 10.0.0.1\n'];
  for (const encoding of ['utf8', 'latin1'] as const)
    expect(await told(Buffer.from(here, encoding))).toEqual(Buffer.from(there, encoding));
  const wide = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
  expect(await told(wide(here))).toEqual(wide(there));
  const data = Buffer.concat([Buffer.from(here), Buffer.of(0, 0xfc)]);
  expect(await told(data)).toEqual(data);
});

test('a folder that had a mark and has none is a missing disk, and a new one only when somebody says so', async () => {
  const { path, again } = await freshFolder();
  await rm(path, { recursive: true });
  await mkdir(path);
  const folder = again();
  await expect(folder.marker()).rejects.toThrow(/Check that its disk is mounted\./);
  await folder.renew();
  expect(await folder.marker()).toEqual({ whole: [], begun: [] });
});

test('a file that changes while it is read, or can not be read, has no hash', async () => {
  const { folder, save, path } = await freshFolder();
  await save('file', 'one');
  const seen = (await folder.scan(true)).files.get('file');
  await save('file', 'two!');
  expect(await folder.digest('file', seen ?? NEVER)).toBeNull();
  // Root can read everything.
  if (process.getuid?.() === 0) return;
  await chmod(join(path, 'file'), 0);
  const now = (await folder.scan(true)).files.get('file');
  expect(await folder.digest('file', now ?? NEVER)).toBeNull();
  expect((await folder.scan(false)).leftOut.get('file')).toMatch(/it can't be read/);
});

test('what came from the other server is kept up to a size, what somebody made here until it is old', async () => {
  const wall = Date.UTC(2030, 0, 2);
  const clock = Object.assign(new SystemClock(), { wall: () => wall });
  const { folder, save } = await freshFolder({ clock, asideTimeMs: 86_400_000 * 5, asideSizeMax: 5 });
  const batches = ['20291220T000000000Z', '20300101T000000000Z', '20300101T000000001Z'];
  for (const [at, batch] of batches.entries())
    for (const former of ['known', 'foreign'] as const) {
      await save(`${former}${at}`, 'four');
      await folder.remove(`${former}${at}`, { batch, former });
    }
  await folder.cleanUp([]);
  expect((await folder.listAside()).map(({ path }) => path).sort()).toEqual([
    'foreign1',
    'foreign2',
    'known2',
  ]);
});
