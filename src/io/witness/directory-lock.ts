/**
 * Locks the directory, so that only one witness uses it, without an add-on. A witness listens on a socket file of
 * its own there, and then tries all others. Of two that start together, at least one finds the other. The kernel
 * closes the socket however the process ends. Commands use the same socket to reach the running witness.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, readdir, rm, type FileHandle } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { once } from 'node:events';
import { join } from 'node:path';
import { errorCode, nullIfMissing } from '../../base/index.ts';
import { WitnessError, witnessErrors } from '../witness-client/index.ts';
import { chownToOwner } from './directory.ts';

const SOCKET = /^running-[0-9a-f]+\.sock$/;

/** The path of a socket may have only 107 bytes. On Linux, the open directory gives a short one. */
function socketPath(directory: string, opened: FileHandle, name: string): string {
  const short = `/proc/self/fd/${opened.fd}`;
  return join(existsSync(short) ? short : directory, name);
}

/** Returns the function that releases the directory. `onConnection` gets each connection to the socket. */
export async function lockWitnessDirectory(
  directory: string,
  onConnection: (socket: Socket) => void,
): Promise<() => Promise<void>> {
  const own = `running-${randomBytes(6).toString('hex')}.sock`;
  const opened = await open(directory, 'r');
  const server = createServer((socket) => onConnection(socket.on('error', () => undefined)));
  const release = async (): Promise<void> => {
    // This removes the socket file, by a path that needs the open directory.
    server.close();
    await opened.close();
  };
  try {
    await once(server.listen(socketPath(directory, opened, own)), 'listening');
    await chownToOwner(directory, [join(directory, own)]);
    const others = (await socketsIn(directory)).filter((name) => name !== own);
    const running = await firstListening(directory, others);
    running?.destroy();
    // A witness that started at the same moment may have taken this socket for a stale one.
    if (running !== null || !existsSync(join(directory, own)))
      throw new WitnessError('LS_WITNESS_RUNS', witnessErrors.LS_WITNESS_RUNS(directory));
    for (const name of others) await rm(join(directory, name), { force: true });
    return release;
  } catch (error) {
    await release();
    throw error;
  }
}

/** Connects to the witness that uses this directory. Null if none is running. */
export const connectToLocalWitness = async (directory: string): Promise<Socket | null> =>
  firstListening(directory, await socketsIn(directory));

const socketsIn = async (directory: string): Promise<string[]> =>
  ((await readdir(directory).catch(nullIfMissing)) ?? []).filter((name) => SOCKET.test(name));

async function firstListening(directory: string, names: readonly string[]): Promise<Socket | null> {
  if (names.length === 0) return null;
  const opened = await open(directory, 'r');
  try {
    for (const name of names) {
      const socket = connect(socketPath(directory, opened, name));
      try {
        await once(socket, 'connect');
        return socket.on('error', () => undefined);
      } catch (error) {
        if (errorCode(error) !== 'ECONNREFUSED') nullIfMissing(error);
      }
    }
    return null;
  } finally {
    await opened.close();
  }
}
