/** Runs an archive in the foreground until a signal stops it. */
import { runArchive } from '../../archive/index.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { runInForeground } from '../terminal/foreground.ts';
import { readAccessFile } from './access-file.ts';

export type ServeOptions = Readonly<{
  directory: string;
  keep: number;
  sizeMax?: number;
  traceProperties?: readonly string[];
}>;

/** Returns the exit code. */
export const serveArchive = (
  file: string,
  { directory, keep, sizeMax, traceProperties: properties = [] }: ServeOptions,
): Promise<number> =>
  runInForeground('archive', async (log, stopped) => {
    const access = await readAccessFile(file);
    // Root would leave files that the service can't read.
    dropPrivileges(directory, null);
    const controller = new AbortController();
    void stopped.then(() => controller.abort());
    // `lockstep pair` has started it, and is gone.
    process.once('disconnect', () => controller.abort());
    const { signal } = controller;
    await runArchive({ directory, access, keepMs: keep, sizeMax: sizeMax ?? null, properties, signal, log });
  });
