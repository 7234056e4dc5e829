/** Measures the used and the free space in LMDB's file, and the free space on its disk. */
import { statfsSync } from 'node:fs';
import type { RootDatabase } from 'lmdb';

/** The statistics that LMDB returns are untyped. */
type Stats = Readonly<Record<string, unknown>>;

export const pageBytesOf = (stats: Stats): number => Number(stats['pageSize']);

export function lastTransactionIn(database: RootDatabase<Buffer, Buffer>): number {
  const stats: Stats = { ...database.getStats() };
  return Number(stats['lastTxnId']);
}

export const fileBytes = (stats: Stats): number => pageBytesOf(stats) * (Number(stats['lastPageNumber']) + 1);

/** Size of the pages in use. */
export const usedBytesIn = (database: RootDatabase<Buffer, Buffer>): number =>
  usedBytes({ ...database.getStats() });

/** LMDB's count can be far too high after it has freed a damaged value. */
export const usedBytes = (stats: Stats): number => Math.min(treeBytes(stats), fileBytes(stats));

/**
 * Free space that later writes can use. Measured: after a hundred MiB of messages had come and gone, 99 % of
 * their space was used again, and 95 % with large messages (60 kB).
 */
export function freeBytesIn(database: RootDatabase<Buffer, Buffer>): number {
  const stats: Stats = { ...database.getStats() };
  const freeList = stats['free'];
  const listBytes = typeof freeList === 'object' && freeList !== null ? treeBytes({ ...freeList }) : 0;
  return Math.max(0, fileBytes(stats) - treeBytes(stats) - listBytes);
}

function treeBytes(stats: Stats): number {
  const pages = ['treeBranchPageCount', 'treeLeafPageCount', 'overflowPages'];
  return pageBytesOf(stats) * pages.reduce((sum, name) => sum + Number(stats[name] ?? 0), 0);
}

/** Free space on the disk in bytes; NaN if the system does not report it. */
export function diskFreeAt(path: string): number {
  try {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize;
  } catch {
    return NaN;
  }
}
