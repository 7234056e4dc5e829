/** Frees memory by disconnecting the clients that hold most. As after a switchover, their deliveries count as no failures. */
import type { Connection } from './connection.ts';
import { connectionErrors } from './errors.ts';
import type { Holder } from './memory-budget.ts';

/** A client with less would bring as much back when it reconnects. */
const HELD_BYTES_MIN = 32 * 1024;

type Pool = Readonly<{ holdings(): Iterable<readonly [Holder, number]> }>;

/** Disconnects clients until they have held `bytes` together. Returns their number. */
export function disconnectLargest(
  connections: Iterable<Connection>,
  pools: readonly Pool[],
  bytes: number,
): number {
  const held = new Map<Holder, number>();
  for (const pool of pools)
    for (const [holder, size] of pool.holdings()) held.set(holder, (held.get(holder) ?? 0) + size);
  const largest = Array.from(connections, (connection) => ({ connection, size: held.get(connection) ?? 0 }))
    .filter(({ size }) => size >= HELD_BYTES_MIN)
    .sort((a, b) => b.size - a.size);
  let [count, freed] = [0, 0];
  for (const { connection, size } of largest) {
    if (freed >= bytes) break;
    const text = connectionErrors.LS_MEMORY_DISCONNECTED(Math.round(size));
    connection.abort({ type: 'stalled', error: { code: 'LS_MEMORY_DISCONNECTED', text } });
    count += 1;
    freed += size;
  }
  return count;
}
