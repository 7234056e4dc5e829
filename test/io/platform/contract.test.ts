/** The contract of the platforms, with the real journal, store, share and witness on each. PROTOCOL.md §2 Ack, Write. */
import { constants, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { open as openLmdb } from 'lmdb';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { emptyContent, epoch, FORMATS, seq } from '../../../src/core/pair/index.ts';
import { nothingStored } from '../../../src/core/witness/index.ts';
import { ShareFiles } from '../../../src/io/arbitration/share-files.ts';
import { rotatingFile } from '../../../src/io/log/rotating-file.ts';
import { platform, UNKNOWN_MOUNT, writeFileDurably } from '../../../src/io/platform/index.ts';
import { mountIn } from '../../../src/io/platform/linux-mounts.ts';
import { linux } from '../../../src/io/platform/linux.ts';
import { macos } from '../../../src/io/platform/macos.ts';
import { windows } from '../../../src/io/platform/windows.ts';
import { openStoreRoot } from '../../../src/io/store/index.ts';
import { SystemRandom } from '../../../src/io/system/index.ts';
import { lockWitnessDirectory } from '../../../src/io/witness/directory-lock.ts';
import { pairDirectory } from '../../../src/io/witness/directory.ts';
import { PairCopies } from '../../../src/io/witness/pair-copies.ts';
import { addHostedPair, removeHostedPair } from '../../../src/io/witness/pairs.ts';
import { platformIssues } from '../../../src/profile/platform-issues.ts';
import { readSource } from '../../../src/profile/source.ts';
import { replaceFile } from '../../../src/server/settings/replace-file.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';
import { freshDirectory } from '../journal/disk-fixture.ts';
import { disk } from './watched-disk.ts';

vi.mock('node:fs', async (real) => (await import('./watched-disk.ts')).watchedFs(await real()));
vi.mock('node:fs/promises', async (real) =>
  (await import('./watched-disk.ts')).watchedPromises(await real()),
);
vi.mock('lmdb', async (real) => ({ open: vi.fn((await real<typeof import('lmdb')>()).open) }));

const SYSTEMS = { Linux: { ...linux }, Windows: windows, macOS: macos };
const PAIR = { name: 'plant', key: 'a'.repeat(64) };
let home = '';

/** Only calls of programs and named pipes have stand-ins. */
async function runOn(system: keyof typeof SYSTEMS): Promise<void> {
  home = await freshDirectory();
  Object.assign(disk, {
    system,
    unflushed: new Set(),
    renamedEarly: [],
    held: new Map(),
    refusals: 0,
    refusesDirect: false,
    realPath: 'C:\\data',
  });
  Object.assign(platform, SYSTEMS[system], { restrictAccess: async () => true });
  if (system === 'Windows')
    Object.assign(platform, { socketAddress: (_: string, _fd: number, name: string) => `\0${name}` });
  else Object.assign(platform, { mountOf: SYSTEMS.Linux.mountOf });
}

/** `file` must have been flushed, and nothing that counts may be left. */
async function durably<T>(file: RegExp, write: () => Promise<T>): Promise<T> {
  disk.flushed = [];
  const result = await write();
  expect([...disk.unflushed].filter((path) => !/(server\.lock|spare\.new)$/.test(path))).toEqual([]);
  expect(disk.renamedEarly).toEqual([]);
  expect(disk.flushed).toContainEqual(expect.stringMatching(file));
  return result;
}

async function openStore() {
  const store = await openStoreRoot(home, {
    random: new SystemRandom(),
    log: { write: () => undefined },
    journal: { segmentSize: 8192, retain: 0 },
    program: { program: 'tested', knows: FORMATS },
  }).open();
  onTestFinished(() => store.close());
  return store;
}

describe.each(['Linux', 'Windows', 'macOS'] as const)('%s', (system) => {
  beforeEach(() => runOn(system));

  test('the journal flushes appends, new segments, cuts and removals', async () => {
    const [{ journal }, sample] = [await openStore(), new SampleEntries()];
    await durably(/\.seg$/, () => journal.append(sample.claim(1).bytes));
    await durably(/\.seg$/, () => journal.append(bytesOf(sample.batches(1)), true));
    await durably(/journal$/, () => journal.append(bytesOf(sample.batches(400))));
    await durably(/cut\/.*\.seg\.new$/, () => journal.cut(seq(399), 'why'));
    await durably(/journal$/, () => journal.trim(seq(399)));
  });

  test('a store flushes its name and its identity', async () => {
    const store = await durably(/current\.new$/, openStore);
    // The second one finds the reserved space.
    for (const isComplete of [false, true])
      await durably(/identity\.json\.new$/, () => store.saveIdentity({ ...store.identity, isComplete }));
  });

  test('a checkpoint is flushed: by LMDB on Linux, and after it elsewhere', async () => {
    const { state } = await openStore();
    disk.flushed = [];
    await state.checkpoint([{ key: Buffer.from('a'), value: Buffer.from('b') }], seq(1));
    expect(disk.flushed.filter((path) => path.endsWith('data.mdb'))).toHaveLength(system === 'Linux' ? 0 : 1);
    const options = Object.entries(vi.mocked(openLmdb).mock.lastCall?.[0] ?? {});
    expect(options.filter(([name]) => /sync|flush/i.test(name))).toEqual([['overlappingSync', false]]);
  });

  test('the share flushes each copy of the record, the mark and the note', async () => {
    const files = new ShareFiles('primary', join(home, 'lock'));
    await durably(/lock\.primary/, () => files.renewOwnBlock());
    expect(disk.flushed).toContain(home);
    const [block, lock] = [await files.openOwnBlock(), await files.openLock()];
    for (const copy of [1, 2] as const) await durably(/lock\.primary$/, () => block.put(copy, emptyContent));
    await durably(/lock$/, () =>
      lock.writeMark({ holder: 'primary', stamp: { epoch: epoch(1), seq: seq(1) }, at: 'now' }),
    );
    await durably(/stopped$/, () => files.leaveStopNote(Buffer.from('note')));
    await Promise.all([block.close(), lock.close()]);
  });

  test('the witness flushes a new pair, both copies of its record, and its removal', async () => {
    await durably(/pair\.json\.new$/, () => addHostedPair(home, PAIR));
    const copies = new PairCopies(pairDirectory(home, PAIR.name));
    await durably(/copy/, () => copies.store(nothingStored, 1));
    expect(disk.flushed).toEqual(copies.files);
    await durably(/pairs$/, () => removeHostedPair(home, PAIR.name));
  });

  test('a saved profile is flushed', async () => {
    await writeFileDurably(join(home, 'peer.yaml'), 'old');
    await durably(/peer\.yaml/, () => replaceFile(join(home, 'peer.yaml'), Buffer.from('new')));
  });

  test('a store and the directory of a witness have one user at a time', async () => {
    const lockWitness = () => lockWitnessDirectory(home, (socket) => socket.end());
    const [store, release] = [await openStore(), await lockWitness()];
    await expect(openStore()).rejects.toMatchObject({ code: 'LS_STORE_BUSY' });
    await expect(lockWitness()).rejects.toMatchObject({ code: 'LS_WITNESS_RUNS' });
    await Promise.all([store.close(), release()]);
    await openStore();
    await (
      await lockWitness()
    )();
    expect(readdirSync(home).join()).not.toContain('.sock');
  });

  test('a profile is refused for each feature that the platform lacks', async () => {
    const refused = async (text: string) =>
      (await platformIssues(readSource('p', text, []), home)).map((issue) => issue.text.split(':')[0]);
    const trial =
      'peer: { host: 127.0.0.1 }\nstore: { path: s }\nlock: { file: l/l }\ntriggers: { t: { topic: a } }';
    const all =
      'peer: { host: b }\nservices: { s: {} }\naddresses: { a: {} }\nrepositories: { r: {} }\ntriggers: { t: { script: /s } }';
    expect(await refused(trial)).toEqual([]);
    expect(await refused(all)).toEqual(
      {
        Linux: [],
        Windows: ['peer.host', 'services.s', 'addresses.a', 'repositories.r', 'triggers.t.script'],
        macOS: ['services.s', 'addresses.a'],
      }[system],
    );
    expect(await refused('kind: member')).toEqual(system === 'Linux' ? [] : ['kind']);
    Object.assign(platform, { mountOf: async () => UNKNOWN_MOUNT });
    expect(await refused(trial)).toEqual(system === 'Linux' ? [] : [join(home, 's'), join(home, 'l')]);
  });
});

describe('a mount that is not identified', () => {
  test.each(['Linux', 'Windows', 'macOS'] as const)('is not local on %s', async (system) => {
    disk.realPath = '';
    expect(await SYSTEMS[system].mountOf('/missing', 0n)).toEqual(UNKNOWN_MOUNT);
  });

  test('is read past the cache on Linux, if it allows that', async () => {
    await runOn('Linux');
    Object.assign(platform, { mountOf: async () => mountIn('4 2 0:7 / /s rw - fuse.sshfs a:/ rw', 7n) });
    for (const flags of [constants.O_DIRECT, 0]) {
      disk.refusesDirect = flags === 0;
      const files = new ShareFiles('primary', join(home, 'lock'));
      await files.renewOwnBlock();
      await files.blocks();
      expect([files.mount.kind, disk.flags.get(join(home, 'lock.secondary'))]).toEqual(['unknown', flags]);
    }
  });

  test('is refused on Windows, also behind the letter of a drive', async () => {
    await runOn('Windows');
    disk.realPath = '\\\\files\\share';
    const refusal = { code: 'LS_PLATFORM_UNSUPPORTED' };
    await expect(new ShareFiles('primary', join(home, 'lock')).renewOwnBlock()).rejects.toMatchObject(
      refusal,
    );
    await expect(addHostedPair(home, PAIR)).rejects.toMatchObject(refusal);
  });
});

describe('while a backup program on Windows has a file open', () => {
  beforeEach(() => runOn('Windows'));

  test('a short file is written in place', async () => {
    const file = join(home, 'identity.json');
    await writeFileDurably(file, 'a longer text');
    disk.held.set(file, 'writes');
    await durably(/identity\.json$/, () => writeFileDurably(file, 'short'));
    expect(readFileSync(file, 'utf8')).toBe('short');
  });

  test('the witness waits if it may not even write', async () => {
    const copies = new PairCopies(home);
    await copies.store(nothingStored, 1);
    disk.held.set(copies.files[0], 'reads');
    const stored = durably(/copy-1$/, () => copies.store(nothingStored, 2));
    await vi.waitUntil(() => disk.refusals > 1, { interval: 10, timeout: 20_000 });
    disk.held.clear();
    await stored;
  });

  test('old segments stay without a gap, until a later trim', async () => {
    const [store, sample] = [await openStore(), new SampleEntries()];
    await store.journal.append(bytesOf([sample.claim(1), ...sample.batches(400)]));
    const directory = join(home, store.identity.storeId, 'journal');
    const segments = () => readdirSync(directory).filter((name) => name.endsWith('.seg'));
    const before = segments();
    disk.held.set(join(directory, before[0]), 'writes');
    for (const through of [200, 401]) await store.journal.trim(seq(through));
    expect(segments()).toEqual(before);
    disk.held.clear();
    await store.journal.trim(seq(401));
    expect(segments()).toHaveLength(1);
  });

  test('the log loses neither lines nor older files', async () => {
    const path = join(home, 'log');
    const log = rotatingFile({
      path,
      sizeMax: 1,
      filesMax: 3,
      failed: (error) => expect.unreachable(String(error)),
    });
    for (const line of 'abcde') {
      if (line === 'c') disk.held.set(path, 'writes');
      await new Promise((done) => log.write(line, done));
    }
    await new Promise((done) => log.end(done));
    expect(readdirSync(home).map((name) => readFileSync(join(home, name), 'utf8'))).toEqual(['bcde', 'a']);
  });
});
