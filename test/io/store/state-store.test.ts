/**
 * Runs the same tests for LMDB and for the simulated disk, and others for real disks only.
 *
 * @module-tag slow
 */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { open } from 'lmdb';
import { expect, onTestFinished, test } from 'vitest';
import { checkLmdbFiles } from '../../../src/io/store/lmdb-file.ts';
import { failingSync } from './failing-sync.ts';
import { openLmdbState } from '../../../src/io/store/index.ts';
import { seq } from '../../../src/core/pair/index.ts';
import type { StateStore } from '../../../src/ports/index.ts';
import { SimState } from '../../../src/verify/simulator/disk/sim-state.ts';
import { StateContent } from '../../../src/verify/simulator/disk/state-content.ts';
import { freshDirectory, simDisk } from '../journal/disk-fixture.ts';
import { entriesOf, stateStoreContract } from './state-store-contract.ts';

const closedAfterwards = (state: StateStore): StateStore => {
  onTestFinished(() => state.close());
  return state;
};

const lmdbIn = async (directory: string): Promise<StateStore> =>
  closedAfterwards(await openLmdbState(directory));

stateStoreContract('LMDB', async () => {
  const directory = await freshDirectory();
  const state = await lmdbIn(join(directory, 'state'));
  return {
    state,
    restart: () => lmdbIn(join(directory, 'state')),
    other: () => lmdbIn(join(directory, 'other')),
  };
});

test("the largest value is read like a small one, and not through LMDB's view of its map", async () => {
  const state = await lmdbIn(join(await freshDirectory(), 'state'));
  const changes = [1, 33 * 1024 * 1024].map((bytes) => ({
    key: Buffer.from(String(bytes)),
    value: Buffer.alloc(bytes),
  }));
  await state.checkpoint(changes, seq(1));
  const memories = changes.map(({ key }) => state.peek(key, ({ buffer }) => buffer));
  expect(new Set(memories).size).toBe(1);
});

stateStoreContract('LMDB, opened again after every checkpoint', async () => {
  const directory = await freshDirectory();
  const of = async (name: string): Promise<StateStore> =>
    closedAfterwards(await openLmdbState(join(directory, name), 0));
  return { state: await of('state'), restart: () => of('state'), other: () => of('other') };
});

stateStoreContract('simulated disk', () => {
  const disk = simDisk();
  const content = new StateContent();
  return Promise.resolve({
    state: new SimState(disk, content),
    restart: () => {
      disk.crash();
      return Promise.resolve(new SimState(disk, content));
    },
    other: () => Promise.resolve(new SimState(disk, new StateContent())),
  });
});

test('LMDB: the place of what one checkpoint takes away is written again by the next, so that the file does not grow', async () => {
  const directory = await freshDirectory();
  const state = closedAfterwards(await openLmdbState(directory));
  const values = (value: Buffer | null) =>
    Array.from({ length: 100 }, (_, n) => ({ key: Buffer.from(`key ${n}`), value }));
  const full = values(Buffer.alloc(50_000));
  await state.checkpoint(full, seq(1));
  const { size } = await stat(join(directory, 'data.mdb'));
  for (let n = 2; n < 10; n += 2) {
    await state.checkpoint(values(null), seq(n));
    expect(state.reusableBytes).toBeGreaterThan(0.95 * size);
    await state.checkpoint(full, seq(n + 1));
  }
  expect((await stat(join(directory, 'data.mdb'))).size).toBeLessThan(1.05 * size);
});

test('LMDB: a checkpoint that frees little is one transaction, and the file still stops growing', async () => {
  const directory = await freshDirectory();
  const state = await lmdbIn(directory);
  const key = (n: number): Buffer => Buffer.from(`page ${n}`);
  for (let n = 1; n <= 100; n += 1) {
    const changes = [
      { key: key(n), value: Buffer.alloc(100_000) },
      { key: key(n - 1), value: null },
    ];
    await state.checkpoint(changes, seq(n));
  }
  await state.close();
  expect((await stat(join(directory, 'data.mdb'))).size).toBeLessThan(600_000);
  const database = open({ path: directory, readOnly: true });
  onTestFinished(() => database.close());
  expect(database.getStats()).toMatchObject({ lastTxnId: 100 });
});

const WRITER = join(import.meta.dirname, '..', 'journal', 'disk-writers.ts');
const writer = (...words: string[]): string[] => ['--import', 'tsx', WRITER, ...words];

test('LMDB: readers notice nothing while the database is closed and opened again', async () => {
  const state = closedAfterwards(await openLmdbState(await freshDirectory(), 0));
  const key = Buffer.from('key');
  let isStopped = false;
  let reads = 0;
  const looks = async (turn: () => Promise<unknown>): Promise<void> => {
    while (!isStopped) {
      const value = Number(state.get(key)?.toString() ?? 0);
      expect(value).toBeGreaterThanOrEqual(state.appliedSeq);
      expect([...state.range(key, null)]).toHaveLength(value === 0 ? 0 : 1);
      reads += 1;
      await turn();
    }
  };
  const timer = () => new Promise((resolve) => setTimeout(resolve, 0));
  const immediate = () => new Promise((resolve) => setImmediate(resolve));
  const io = () => readFile(import.meta.filename);
  const readers = [timer, immediate, immediate, io, io].map(looks);
  for (let n = 1; n <= 200; n += 1) await state.checkpoint([{ key, value: Buffer.from(`${n}`) }], seq(n));
  isStopped = true;
  await Promise.all(readers);
  expect(reads).toBeGreaterThan(200);
  expect(state.get(key)?.toString()).toBe('200');
});

test('LMDB: what the disk gives back changed is found when it is read, and nothing of it is used', async () => {
  const directory = await freshDirectory();
  const key = Buffer.from('key');
  const state = await openLmdbState(directory);
  await state.checkpoint([{ key, value: Buffer.from('what was written') }], seq(1));
  await state.close();
  const file = join(directory, 'data.mdb');
  const bytes = await readFile(file);
  for (let at = bytes.indexOf('what was'); at >= 0; at = bytes.indexOf('what was', at + 1)) bytes[at] = 0x57;
  await writeFile(file, bytes);
  const rotten = await lmdbIn(directory);
  const fault = expect.objectContaining({ code: 'LS_STORE_STATE' }) as unknown;
  expect(() => rotten.get(key)).toThrow(fault);
  expect(() => [...rotten.range(key, null)]).toThrow(fault);
  expect(() => rotten.last(key, key)).toThrow(fault);
  expect(() => rotten.snapshot(1000).next()).toThrow(fault);
});

/** Makes bash run Node with files of at most 4 MiB. */
const LIMITED_NODE = ['-c', 'ulimit -f 4096; exec "$0" "$@"', process.execPath];

test('LMDB: a checkpoint that the disk refuses is refused, and the state is as it was', async () => {
  const directory = await freshDirectory();
  const { stdout } = await promisify(execFile)('bash', [...LIMITED_NODE, ...writer('fill-state', directory)]);
  const { done, why, code } = JSON.parse(stdout) as { done: number; why: string; code: string };
  expect(done).toBeGreaterThan(0);
  expect(code).toBe('LS_STORE_STATE');
  expect(why).not.toMatch(/see commitError/);
  const state = await lmdbIn(directory);
  expect(state.appliedSeq).toBe(done);
  expect(entriesOf(state)).toHaveLength(done * 100);
});

test('LMDB: the unused parts of pages contain no memory of the process', async () => {
  const directory = await freshDirectory();
  // With this, glibc fills the memory that it hands out with the complement.
  const env = { ...process.env, MALLOC_PERTURB_: String(0x15) };
  await promisify(execFile)('bash', [...LIMITED_NODE, ...writer('fill-state', directory)], { env });
  expect((await readFile(join(directory, 'data.mdb'))).indexOf(Buffer.alloc(32, 0xea))).toBe(-1);
});

test('LMDB: deleting large values takes about as many turns as writing them, because it reads them', async () => {
  const state = await lmdbIn(await freshDirectory());
  const turnsFor = async (value: Buffer | null, at: number): Promise<number> => {
    const turns = new Set<number>();
    let ended = 0;
    function* changes() {
      for (let n = 0; n < 40; n += 1) {
        turns.add(ended);
        setImmediate(() => (ended += 1));
        yield { key: Buffer.from(`key ${n}`), value };
      }
    }
    await state.checkpoint(changes(), seq(at));
    return turns.size;
  };
  const writing = await turnsFor(Buffer.alloc(2 ** 20), 1);
  expect(writing).toBeGreaterThan(2);
  expect(await turnsFor(null, 2)).toBeGreaterThanOrEqual(writing - 1);
});

test('LMDB: after kill -9 the state is that of a whole checkpoint, and not of an older one than was told', async () => {
  const directory = await freshDirectory();
  const child = spawn(process.execPath, writer('write-state', directory), {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let told = 0;
  child.stdout.setEncoding('utf8');
  for await (const text of child.stdout) {
    told = Math.max(told, ...String(text).split('\n').map(Number));
    if (told >= 40) child.kill('SIGKILL');
  }
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
  const state = await lmdbIn(directory);
  expect(state.appliedSeq).toBeGreaterThanOrEqual(told);
  const values = new Set(entriesOf(state).map(({ value }) => value.toString()));
  expect(values).toEqual(new Set([`at ${state.appliedSeq}`]));
  expect(entriesOf(state)).toHaveLength(1000);
});

/** Runs a program of disk-writers.ts on a disk that fails one sync. Returns its output, and its state's directory. */
async function withFailingSync(program: string): Promise<Readonly<{ stdout: string; directory: string }>> {
  const home = await freshDirectory();
  const directory = join(home, 'state');
  const env = { ...process.env, ...(await failingSync(home)).environment };
  const { stdout } = spawnSync(process.execPath, writer(program, directory), { env, encoding: 'utf8' });
  return { stdout, directory };
}

test('LMDB: a checkpoint whose sync failed is not taken for stored, though it can be read and later syncs succeed (§5; E9)', async () => {
  const { stdout, directory } = await withFailingSync('fail-state-sync');
  expect(JSON.parse(stdout)).toMatchObject([{ code: 'LS_STORE_STATE' }, { code: 'LS_STORE_STATE' }]);
  const state = await lmdbIn(directory);
  expect(state.appliedSeq).toBe(1);
  expect(state.get(Buffer.from('key'))?.toString()).toBe('at 1');
});

test.each([0, 3])(
  'LMDB: of a state that an earlier release has left, only the %i synced transactions count (E9)',
  async (count) => {
    const { directory } = await withFailingSync(`leave-unsynced-${count}`);
    expect(checkLmdbFiles(directory, 'verify').unsynced).toBe(count === 0 ? 'only' : 'last');
    for (const expected of [count, count + 1, count + 2]) {
      const state = await lmdbIn(directory);
      expect(state.appliedSeq).toBe(expected);
      await state.checkpoint([], seq(expected + 1));
      await state.close();
    }
  },
);
