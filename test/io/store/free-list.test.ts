/**
 * LMDB works with a short list of free pages while the state shrinks, and the file does not grow because of it.
 *
 * @module-tag slow
 */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { open } from 'lmdb';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { seq } from '../../../src/core/pair/index.ts';
import { FreeList, SHORT_FREE_LIST } from '../../../src/io/store/free-list.ts';
import { openLmdbState } from '../../../src/io/store/index.ts';
import type { StateChange } from '../../../src/ports/index.ts';
import { freshDirectory } from '../journal/disk-fixture.ts';

vi.mock('lmdb', async (original) => {
  const lmdb = await original<typeof import('lmdb')>();
  return { ...lmdb, open: vi.fn(lmdb.open) };
});

const MIB = 1024 * 1024;

describe('the rule', () => {
  /** Returns a function that reports sizes in MiB, and says whether the list is short then. */
  function afterFilling() {
    const list = new FreeList();
    const isShortAt = (used: number, file = 1_000, diskFree = 5_000): boolean => {
      list.written({ used: used * MIB, file: file * MIB }, list.mayBeShort(Infinity));
      return list.mayBeShort(diskFree * MIB);
    };
    isShortAt(1_000);
    return isShortAt;
  }

  test('the list is short from when the state has shrunk until it has grown', () => {
    const isShortAt = afterFilling();
    const sizes = [990, 984, 500, 510, 516, 600, 590, 584];
    expect(sizes.filter((used) => isShortAt(used))).toEqual([984, 500, 510, 584]);
  });

  test('once a short list has extended the file, the state must shrink twice as much', () => {
    const isShortAt = afterFilling();
    expect([isShortAt(900), isShortAt(900, 1_001)]).toEqual([true, false]);
    expect([isShortAt(870, 1_001), isShortAt(868, 1_001)]).toEqual([false, true]);
  });

  test.each([1_000, NaN])('the list is long with %d MiB free on the disk', (diskFree) => {
    const isShortAt = afterFilling();
    expect([isShortAt(900), isShortAt(800, 1_000, diskFree), isShortAt(700, 1_000, diskFree)]).toEqual([
      true,
      false,
      false,
    ]);
  });
});

describe('LMDB', () => {
  const PAGES = 4_000;
  const pageKey = (n: number): Buffer => Buffer.from(`page ${String(n).padStart(6, '0')}`);
  const pageValue = (n: number): Buffer => Buffer.alloc(16_000, n);

  /** A queue of 64 MB. */
  async function withBacklog() {
    const directory = await freshDirectory();
    vi.mocked(open).mockClear();
    const state = await openLmdbState(directory, Infinity);
    onTestFinished(() => state.close());
    let [first, next] = [0, 0];
    const checkpoint = (sent: number, queued: number): Promise<void> => {
      const changes: StateChange[] = [];
      for (let n = 0; n < sent; n += 1, first += 1) changes.push({ key: pageKey(first), value: null });
      for (let n = 0; n < queued; n += 1, next += 1)
        changes.push({ key: pageKey(next), value: pageValue(next) });
      return state.checkpoint(changes, seq(state.appliedSeq + 1));
    };
    await checkpoint(0, PAGES);
    return {
      state,
      checkpoint,
      fileBytes: async () => (await stat(join(directory, 'data.mdb'))).size,
      transactions: (): number => vi.mocked(open).mock.results.at(-1)?.value.getStats().lastTxnId,
      isWhole: () => {
        const found = [...state.range(pageKey(0), null)];
        return (
          found.length === next - first && found.every(({ value }, n) => pageValue(first + n).equals(value))
        );
      },
    };
  }

  /** For each time that the database was opened. */
  const lists = (): string[] =>
    vi
      .mocked(open)
      .mock.calls.map(([options]) =>
        Object.keys(SHORT_FREE_LIST).every((key) => key in Object(options)) ? 'short' : 'long',
      );

  test('a backlog is delivered and grows again within the same file', async () => {
    const { checkpoint, fileBytes, isWhole } = await withBacklog();
    const before = await fileBytes();
    for (let n = 0; n < 60; n += 1) await checkpoint(100, 50);
    expect(lists()).toEqual(['long', 'short']);
    for (let n = 0; n < 60; n += 1) await checkpoint(0, 50);
    expect(lists()).toEqual(['long', 'short', 'long']);
    expect(await fileBytes()).toBeLessThan(1.05 * before);
    expect(isWhole()).toBe(true);
  });

  test('a small checkpoint of a shrinking backlog is one transaction, and a large one is two', async () => {
    const { checkpoint, fileBytes, transactions } = await withBacklog();
    for (let n = 0; n < 3; n += 1) await checkpoint(500, 0);
    const [before, size] = [transactions(), await fileBytes()];
    for (let n = 0; n < 40; n += 1) await checkpoint(40, 20);
    expect(transactions()).toBe(before + 40);
    expect(await fileBytes()).toBe(size);
    await checkpoint(500, 0);
    expect(transactions()).toBe(before + 42);
  });

  test('an open snapshot stays readable, and the list changes after it', async () => {
    const { state, checkpoint } = await withBacklog();
    for (let n = 0; n < 6; n += 1) await checkpoint(500, 0);
    const snapshot = state.snapshot(1_000);
    await checkpoint(0, 1_100);
    await checkpoint(0, 1);
    expect(lists()).toEqual(['long', 'short']);
    // A forward would drop messages if this space no longer counted as free.
    expect(state.reusableBytes).toBeGreaterThan(20 * MIB);
    expect(snapshot.next()).not.toBeNull();
    snapshot.close();
    await checkpoint(0, 1);
    expect(lists()).toEqual(['long', 'short', 'long']);
  });
});
