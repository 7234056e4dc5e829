/**
 * Locks the directory, so that only one witness uses it, without an add-on. A witness listens on a socket file of
 * its own there, and then tries all others. Of two that start together, at least one finds the other. The kernel
 * closes the socket however the process ends. Commands use the same socket to reach the running witness.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { nullIfMissing } from '../../base/index.ts';
import { WitnessError, witnessErrors } from '../witness-client/index.ts';
import { connectLocally, listenLocally, removeUnlessInUse } from '../platform/index.ts';
import { chownToOwner } from './directory.ts';

const SOCKET = /^running-[0-9a-f]+\.sock$/;

/** Returns the function that releases the directory. `onConnection` gets each connection to the socket. */
export async function lockWitnessDirectory(
  directory: string,
  onConnection: (socket: Socket) => void,
): Promise<() => Promise<void>> {
  const own = `running-${randomBytes(6).toString('hex')}.sock`;
  const release = await listenLocally(directory, own, onConnection);
  try {
    await chownToOwner(directory, [join(directory, own)]);
    const others = (await socketsIn(directory)).filter((name) => name !== own);
    const running = await connectLocally(directory, others);
    running?.destroy();
    // A witness that started at the same moment may have taken this socket for a stale one.
    if (running !== null || !existsSync(join(directory, own)))
      throw new WitnessError('LS_WITNESS_RUNS', witnessErrors.LS_WITNESS_RUNS(directory));
    for (const name of others) await removeUnlessInUse(join(directory, name));
    return release;
  } catch (error) {
    await release();
    throw error;
  }
}

/** Connects to the witness that uses this directory. Null if none is running. */
export const connectToLocalWitness = async (directory: string): Promise<Socket | null> =>
  connectLocally(directory, await socketsIn(directory));

const socketsIn = async (directory: string): Promise<string[]> =>
  ((await readdir(directory).catch(nullIfMissing)) ?? []).filter((name) => SOCKET.test(name));
