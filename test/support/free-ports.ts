/** Free ports for servers that need to know theirs before they start. */
import { createServer, type Server } from 'node:net';

/** Below the ports that the kernel assigns to connections. */
const PORT_FIRST = 20_000;
const PORT_LAST = 32_000;
/**
 * Each process has a range of its own, because a port is only taken while its server runs. It reserves the range by
 * listening on the port below it until it exits.
 */
const RANGE = 749;

let ownFirst: Promise<number> | undefined;
/** A process gets no port twice until all have been used. */
let next = Math.floor(Math.random() * RANGE);

/** Returns the first of this many free ports in a row. */
export async function freePorts(count: number): Promise<number> {
  const from = await (ownFirst ??= reserveRange());
  for (let tries = 0; tries < 100; tries += 1) {
    if (next + count > RANGE) next = 0;
    const first = from + next;
    next += count;
    const are = await Promise.all(Array.from({ length: count }, (_, n) => isFree(first + n)));
    if (are.every((is) => is)) return first;
  }
  throw new Error(`no ${count} free ports in a row between ${from} and ${from + RANGE}`);
}

export const freePort = (): Promise<number> => freePorts(1);

async function reserveRange(): Promise<number> {
  for (let port = PORT_FIRST; port < PORT_LAST; port += RANGE + 1) {
    const server = await listenOn(port);
    if (server === null) continue;
    server.unref();
    return port + 1;
  }
  throw new Error(
    `other tests have reserved all ports between ${PORT_FIRST} and ${PORT_LAST}; run fewer at a time`,
  );
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenOn(port);
  return server !== null && new Promise((resolve) => server.close(() => resolve(true)));
}

const listenOn = (port: number): Promise<Server | null> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(null));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
