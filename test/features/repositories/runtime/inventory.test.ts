/** Which files of its directory a repository reads, and which it does not. */
import { expect, test } from 'vitest';
import { type ScanResult, EMPTY_MANIFEST } from '../../../../src/features/repositories/core/index.ts';
import type { SyncedDirectory } from '../../../../src/features/repositories/ports.ts';
import { Inventory } from '../../../../src/features/repositories/runtime/inventory.ts';
import { enforceRepositoryLimits } from '../../../../src/features/repositories/runtime/limits.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';

const GIB = 1024 ** 3;

test('a file that is too large for any repository is refused without being read', async () => {
  const read: string[] = [];
  const result: ScanResult = {
    files: new Map(
      Object.entries({ large: 20 * GIB, small: 1 }).map(([path, size]) => [
        path,
        { print: path, size, rights: '644' },
      ]),
    ),
    directories: new Map(),
    defaultPermissions: '755',
    unread: [],
    leftOut: new Map(),
    links: new Map(),
  };
  const directory = {
    scan: () => Promise.resolve(result),
    digest: (path: string) => Promise.resolve((read.push(path), 'hash')),
  } as unknown as SyncedDirectory; // No other method is called.
  const inventory = new Inventory(directory, new SimClock());
  const changes = await inventory.read(await inventory.differences(EMPTY_MANIFEST), () => undefined);
  expect([changes.length, read]).toEqual([2, ['small']]);
  expect(() => enforceRepositoryLimits(inventory.files)).toThrow(
    /^large is 20\.0 GiB, but the limit for a file is 2\.0 GiB/,
  );
});
