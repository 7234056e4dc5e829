/** Frees memory by disconnecting the clients that hold most. As after a switchover, their deliveries count as no failures. */
import type { Connection } from './connection.ts';
import { connectionErrors } from './errors.ts';
import type { Holder } from './memory-budget.ts';

/** A client with less would bring as much back when it reconnects. */
const HELD_BYTES_MIN = 32 * 1024;

/** If none holds that much by the server's count, this part of the clients is disconnected. The others can still make space. */
const UNCOUNTED = { part: 1 / 16, clientsMin: 256 } as const;

type Pool = Readonly<{ holdings(): Iterable<readonly [Holder, number]> }>;

export function disconnectForMemory(connection: Connection, heldBytes: number): void {
  const text = connectionErrors.LS_MEMORY_DISCONNECTED(Math.round(heldBytes));
  connection.abort({ type: 'stalled', error: { code: 'LS_MEMORY_DISCONNECTED', text } });
}

/** Disconnects clients until they have held `bytes` together. Returns their number. `isLastResort`: nothing else has helped. */
export function disconnectLargest(
  connections: Iterable<Connection>,
  pools: readonly Pool[],
  { bytes, isLastResort }: Readonly<{ bytes: number; isLastResort: boolean }>,
): number {
  const held = new Map<Holder, number>();
  for (const pool of pools)
    for (const [holder, size] of pool.holdings()) held.set(holder, (held.get(holder) ?? 0) + size);
  // Among equals, the newest come first.
  const all = Array.from(connections, (connection) => ({ connection, size: held.get(connection) ?? 0 }))
    .reverse()
    .sort((a, b) => b.size - a.size);
  let left = bytes;
  let chosen: typeof all = [];
  for (const one of all) {
    if (left <= 0 || one.size < HELD_BYTES_MIN) break;
    chosen.push(one);
    left -= one.size;
  }
  if (chosen.length === 0 && isLastResort && all.length > UNCOUNTED.clientsMin)
    chosen = all.slice(0, UNCOUNTED.part * all.length);
  for (const { connection, size } of chosen) disconnectForMemory(connection, size);
  return chosen.length;
}
