/**
 * Makes lmdb copy each value that it reads into its one reusable buffer.
 *
 * Above 16 MiB, it would otherwise return a view of the mapped file. It remembers such views by their address, with the
 * length that the map had. If the system later puts a larger map at the same address, each read beyond the old length
 * throws a `RangeError` (3.5.6).
 */
import type { RootDatabase } from 'lmdb';
import { assert } from '../../base/index.ts';

/** The largest message, with all that is stored beside it. Only the part that reads have filled takes memory. */
const VALUE_BYTES_MAX = 36 * 1024 * 1024;

let isReserved = false;

/** All databases of a thread share the buffer. lmdb has no public way to set its size. */
export function reserveReadBuffer(database: RootDatabase<Buffer, Buffer>): void {
  if (isReserved) return;
  const allocate: unknown = Reflect.get(database, '_allocateGetBuffer');
  assert(typeof allocate === 'function', 'lmdb can allocate its buffer for reads');
  // It allocates twice this size.
  Reflect.apply(allocate, database, [VALUE_BYTES_MAX / 2]);
  isReserved = true;
}
