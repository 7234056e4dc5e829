/** Sockets for the processes of one machine. Each has a file in a directory, whose name must be random. */
import { once } from 'node:events';
import { open, writeFile } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { errorCode, nullIfMissing } from '../../base/index.ts';
import { platform } from './current.ts';
import { removeUnlessInUse } from './durable-files.ts';

/** Returns the function that closes the socket and removes its file. A process that is killed leaves only the file. */
export async function listenLocally(
  directory: string,
  name: string,
  onConnection: (socket: Socket) => void,
): Promise<() => Promise<void>> {
  const opened = await open(directory, 'r');
  const server = createServer((socket) => onConnection(socket.on('error', () => undefined)));
  const close = async (): Promise<void> => {
    // This removes a socket file, by a path that may need the open directory.
    server.close();
    await opened.close();
    if (!platform.hasSocketFiles) await removeUnlessInUse(join(directory, name));
  };
  try {
    await once(server.listen(platform.socketAddress(directory, opened.fd, name)), 'listening');
    if (!platform.hasSocketFiles) await writeFile(join(directory, name), '');
    return close;
  } catch (error) {
    await close();
    throw error;
  }
}

/** Connects to the first of these sockets on which a process is listening. Null if there is none. */
export async function connectLocally(directory: string, names: readonly string[]): Promise<Socket | null> {
  if (names.length === 0) return null;
  const opened = await open(directory, 'r');
  try {
    for (const name of names) {
      const socket = connect(platform.socketAddress(directory, opened.fd, name));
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
