/** Free ports for servers that need to know theirs before they start. */
import { createServer } from 'node:net';

/** Below the ports that the kernel assigns to connections. */
const PORT_FIRST = 20_000;
const PORT_LAST = 32_000;
/**
 * Test files that run at the same time use different ranges, because a free port is only taken when its
 * server starts.
 */
const RANGES = 4;
const RANGE = (PORT_LAST - PORT_FIRST) / RANGES;
const OWN_FIRST = PORT_FIRST + (Number(process.env['VITEST_POOL_ID'] ?? 0) % RANGES) * RANGE;

/** A process gets no port twice until all have been used. */
let next = Math.floor(Math.random() * RANGE);

/** Returns the first of this many free ports in a row. */
export async function freePorts(count: number): Promise<number> {
  for (let tries = 0; tries < 100; tries += 1) {
    if (next + count > RANGE) next = 0;
    const first = OWN_FIRST + next;
    next += count;
    const are = await Promise.all(Array.from({ length: count }, (_, n) => isFree(first + n)));
    if (are.every((is) => is)) return first;
  }
  throw new Error(`no ${count} free ports in a row between ${OWN_FIRST} and ${OWN_FIRST + RANGE}`);
}

export const freePort = (): Promise<number> => freePorts(1);

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
