/**
 * Writes long files and syncs them incrementally. A single sync at the end would hold up everything else that
 * needs the same disk, including a server's journal.
 */
import { createPrivateFile, PRIVATE_FILE } from '../platform/index.ts';

const SYNC_BYTES = 8 * 1024 * 1024;

type Opened = Readonly<{
  appendFile: (bytes: Uint8Array) => Promise<void>;
  sync: () => Promise<void>;
  close: () => Promise<void>;
}>;

/**
 * Writes a private file, and replaces an existing one. Durable when it fulfils, except for its name. Servers
 * pass their own `opened`.
 */
export async function writeWithIncrementalSync(
  file: string,
  pieces: AsyncIterable<Uint8Array>,
  opened: (path: string, flags: string, mode: number) => Promise<Opened> = createPrivateFile,
): Promise<void> {
  const handle = await opened(file, 'w', PRIVATE_FILE);
  try {
    let unsynced = 0;
    for await (const piece of pieces) {
      // A single write may take only part of the piece; `appendFile` writes all of it.
      await handle.appendFile(piece);
      unsynced += piece.length;
      if (unsynced < SYNC_BYTES) continue;
      await handle.sync();
      unsynced = 0;
    }
    await handle.sync();
  } finally {
    await handle.close();
  }
}
