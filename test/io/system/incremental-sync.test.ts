/** Long files on the same disk as a journal. */
import { open, readFile, stat, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { writeWithIncrementalSync } from '../../../src/io/system/index.ts';
import { freshDirectory } from '../journal/disk-fixture.ts';

const MIB = 1024 * 1024;

test('no sync has more to write than a few MiB, however long the file is', async () => {
  const file = join(await freshDirectory(), 'pair.backup');
  const handle = await open(file, 'w');
  const prototype = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
  let [unsynced, most] = [0, 0];
  const synced = (): void => {
    most = Math.max(most, unsynced);
    unsynced = 0;
  };
  const syncs = [vi.spyOn(prototype, 'datasync'), vi.spyOn(prototype, 'sync')];
  for (const sync of syncs)
    sync.mockImplementation(() => {
      synced();
      return Promise.resolve();
    });
  const pieces = async function* (): AsyncGenerator<Buffer> {
    for (let n = 0; n < 70; n += 1) {
      unsynced += MIB;
      yield Buffer.alloc(MIB, n);
    }
  };
  try {
    await writeWithIncrementalSync(file, pieces());
  } finally {
    for (const sync of syncs) sync.mockRestore();
  }
  expect([most / MIB, unsynced]).toEqual([8, 0]);
  expect((await stat(file)).size).toBe(70 * MIB);
  expect((await readFile(file)).readUInt8(69 * MIB)).toBe(69);
});
