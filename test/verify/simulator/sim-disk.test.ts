/**
 * The simulated disk: its contents after a crash, a power failure, and errors of the disk. Source:
 * PROTOCOL.md §2 Ack, Claim; REASONS.md A6.
 */
import { expect, test } from 'vitest';
import { pairId, seq } from '../../../src/core/pair/index.ts';
import { JournalError, type Store } from '../../../src/ports/index.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { SimDisk } from '../../../src/verify/simulator/disk/sim-disk.ts';
import { DISK_FAILURES } from '../../../src/verify/simulator/disk/failures.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { SimStoreRoot } from '../../../src/verify/simulator/disk/sim-store.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';

type Bench = Readonly<{ clock: SimClock; disk: SimDisk; store: Store; sample: SampleEntries }>;

/** Runs the clock until the promise has settled, and returns its value. */
async function settled<T>(clock: SimClock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const end = (): void => {
    isSettled = true;
  };
  promise.then(end, end);
  if (!(await clock.runUntil(() => isSettled, 1000))) throw new Error('it never settled');
  return promise;
}

async function settles(clock: SimClock, promise: Promise<unknown>): Promise<boolean> {
  let isSettled = false;
  const end = (): void => {
    isSettled = true;
  };
  promise.then(end, end);
  return clock.runUntil(() => isSettled, 1000);
}

async function bench(seed: number): Promise<Bench> {
  const clock = new SimClock();
  const journal = { segmentSize: 10_000, retain: 0 };
  const disk = new SimDisk({ clock, random: new SimRandom(seed), latencyMs: 2, journal });
  const store = await settled(clock, new SimStoreRoot(disk).open());
  const sample = new SampleEntries();
  await settled(clock, store.journal.append(sample.claim(1).bytes));
  return { clock, disk, store, sample };
}

const reopened = async ({ clock, disk }: Bench): Promise<Store> =>
  settled(clock, new SimStoreRoot(disk).open());

test('an append takes the time of a write and a sync, and is `last` before it is durable (Ack)', async () => {
  const { clock, store, sample } = await bench(1);
  const append = store.journal.append(sample.batch().bytes);
  await clock.run(1);
  expect(store.journal.last.seq).toBe(1);
  await clock.run(1);
  expect(store.journal.last.seq).toBe(2);
  const before = clock.now();
  await settled(clock, append);
  expect(clock.now() - before).toBe(2);
});

test('a crash keeps what was written, synced or not; a power cut keeps what was synced, and perhaps more (REASONS A6)', async () => {
  const lasts = { crash: new Set<number>(), powerLoss: new Set<number>() };
  for (let seed = 1; seed <= 40; seed += 1)
    for (const fault of ['crash', 'powerLoss'] as const) {
      const fixture = await bench(seed);
      await settled(fixture.clock, fixture.store.journal.append(bytesOf(fixture.sample.batches(2))));
      void fixture.store.journal.append(bytesOf(fixture.sample.batches(3)));
      await fixture.clock.run(3);
      fixture.disk[fault]();
      const store = await reopened(fixture);
      lasts[fault].add(store.journal.last.seq);
      expect(await settled(fixture.clock, store.journal.read(seq(1), 1e6))).toEqual(
        bytesOf(fixture.sample.all.slice(0, store.journal.last.seq)),
      );
    }
  expect([...lasts.crash]).toEqual([6]);
  expect([...lasts.powerLoss].sort()).toEqual([3, 4, 5, 6]);
});

test('what a restarted server found and synced is there after a power cut (REASONS A6)', async () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const fixture = await bench(seed);
    void fixture.store.journal.append(bytesOf(fixture.sample.batches(3)));
    await fixture.clock.run(3);
    fixture.disk.crash();
    expect((await reopened(fixture)).journal.last.seq).toBe(4);
    fixture.disk.powerLoss();
    expect((await reopened(fixture)).journal.last.seq).toBe(4);
  }
});

test('a failed sync closes the journal for good (Ack)', async () => {
  const { clock, disk, store, sample } = await bench(1);
  disk.failNextSync();
  await expect(settled(clock, store.journal.append(sample.batch().bytes))).rejects.toBeInstanceOf(
    JournalError,
  );
  await expect(settled(clock, store.journal.append(sample.batch().bytes))).rejects.toBeInstanceOf(
    JournalError,
  );
  await expect(settled(clock, store.journal.quiesce())).rejects.toBeInstanceOf(JournalError);
});

test('after a failed sync a later one says nothing of what was written, until it is written anew (REASONS E6)', async () => {
  for (const isReopened of [true, false]) {
    const fixture = await bench(1);
    const { clock, disk, store, sample } = fixture;
    disk.failNextSync();
    await expect(settled(clock, store.journal.append(sample.batch().bytes))).rejects.toThrow(
      DISK_FAILURES.sync,
    );
    disk.crash();
    const again = isReopened ? await reopened(fixture) : store;
    expect(again.journal.last.seq).toBe(2);
    disk.powerLoss();
    expect((await reopened(fixture)).journal.last.seq).toBe(isReopened ? 2 : 1);
  }
});

test('a refused write leaves a part of what was to be appended, and the journal is closed for good (Ack)', async () => {
  const lasts = new Set<number>();
  for (let seed = 1; seed <= 20; seed += 1) {
    const fixture = await bench(seed);
    const { clock, disk, store, sample } = fixture;
    disk.failNextWrite();
    await expect(settled(clock, store.journal.append(bytesOf(sample.batches(3))))).rejects.toThrow(
      DISK_FAILURES.write,
    );
    await expect(settled(clock, store.journal.quiesce())).rejects.toBeInstanceOf(JournalError);
    disk.crash();
    lasts.add((await reopened(fixture)).journal.last.seq);
  }
  expect([...lasts].sort()).toEqual([1, 2, 3]);
});

test('a full disk refuses what takes room, and heals (Ack)', async () => {
  const fixture = await bench(1);
  const { clock, disk, store, sample } = fixture;
  const entry = sample.batch().bytes;
  disk.fill();
  await expect(settled(clock, store.saveIdentity(store.identity))).rejects.toThrow(DISK_FAILURES.full);
  await settled(clock, store.journal.quiesce());
  await expect(settled(clock, store.journal.append(entry))).rejects.toThrow(DISK_FAILURES.full);
  disk.restoreSpace();
  disk.crash();
  const again = await reopened(fixture);
  await settled(clock, again.journal.append(entry));
});

test('reading an old segment finds a flipped bit; the restarted store is incomplete and knows nothing (Tail)', async () => {
  const fixture = await bench(1);
  const { clock, disk, store, sample } = fixture;
  for (let n = 0; n < 6; n += 1)
    await settled(clock, store.journal.append(sample.batch('x'.repeat(4_000)).bytes));
  expect(disk.corruptJournal()).toBe(true);
  await expect(settled(clock, store.journal.read(seq(1), 1e6))).rejects.toThrow(DISK_FAILURES.damage);
  disk.crash();
  const again = await reopened(fixture);
  expect(again.identity).toMatchObject({ storeId: store.identity.storeId, isComplete: false });
  expect(again.journal.last.seq).toBe(0);
});

test('a disk that hangs makes nothing durable until it is released (Ack)', async () => {
  const { clock, disk, store, sample } = await bench(1);
  disk.holdSyncs();
  const append = store.journal.append(sample.batch().bytes);
  expect(await settles(clock, append)).toBe(false);
  disk.releaseSyncs();
  await settled(clock, append);
  expect(store.journal.last.seq).toBe(2);
});

test('nothing settles for a process that is gone', async () => {
  const fixture = await bench(1);
  const { clock, disk, store, sample } = fixture;
  const acts = [
    store.journal.append(sample.batch().bytes),
    store.saveIdentity(store.identity),
    store.state.checkpoint([], seq(1)),
  ];
  disk.crash();
  acts.push(
    store.journal.read(seq(1), 10).then(() => undefined),
    store.state.checkpoint([], seq(1)),
  );
  for (const act of acts) expect(await settles(clock, act)).toBe(false);
  expect((await reopened(fixture)).journal.last.seq).toBe(1);
});

test('a checkpoint under way at a crash has happened whole or not at all (§1)', async () => {
  const found = new Set<string>();
  for (let seed = 1; seed <= 20; seed += 1) {
    const fixture = await bench(seed);
    const keys = ['a', 'b', 'c'].map((key) => ({ key: Buffer.from(key), value: Buffer.from(key) }));
    void fixture.store.state.checkpoint(keys, seq(1));
    await fixture.clock.run(1);
    fixture.disk.powerLoss();
    const { state } = await reopened(fixture);
    found.add(`${state.appliedSeq}: ${[...state.range(Buffer.alloc(0), null)].length}`);
  }
  expect([...found].sort()).toEqual(['0: 0', '1: 3']);
});

test('a swap under way at a crash has happened or not: one whole store is the present one (§5)', async () => {
  const found = new Set<boolean>();
  for (let seed = 1; seed <= 20; seed += 1) {
    const fixture = await bench(seed);
    const root = new SimStoreRoot(fixture.disk);
    const next = await settled(fixture.clock, root.begin(fixture.sample.position, pairId('pair')));
    await settled(fixture.clock, next.saveIdentity({ ...next.identity, isComplete: true }));
    const swap = root.swap(fixture.store, next, 'kept');
    await fixture.clock.run(3);
    fixture.disk.crash();
    expect(await settles(fixture.clock, swap)).toBe(false);
    const { identity } = await reopened(fixture);
    const isSwapped = identity.storeId === next.identity.storeId;
    found.add(isSwapped);
    expect(fixture.disk.setAside).toHaveLength(isSwapped ? 1 : 0);
    expect(fixture.disk.stores.size).toBe(1);
  }
  expect(found.size).toBe(2);
});

test('one seed, one run', async () => {
  const lasts: number[][] = [];
  for (let round = 0; round < 2; round += 1) {
    const row: number[] = [];
    for (let seed = 1; seed <= 10; seed += 1) {
      const fixture = await bench(seed);
      void fixture.store.journal.append(bytesOf(fixture.sample.batches(20)));
      await fixture.clock.run(3);
      fixture.disk.powerLoss();
      row.push((await reopened(fixture)).journal.last.seq);
    }
    lasts.push(row);
  }
  expect(lasts[0]).toEqual(lasts[1]);
  expect(new Set(lasts[0]).size).toBeGreaterThan(3);
});
