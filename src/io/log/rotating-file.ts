/**
 * The log file and its rotation. If a line would make the file larger than `sizeMax`, the file becomes
 * `<file>.1`, the previous `.1` becomes `.2`, and so on; the oldest is removed. If the file was moved or
 * removed, as logrotate does, the next line creates a new one. Rotation loses no line, unlike winston's own,
 * which loses some when many arrive at once. Nothing waits for the disk: a line that it refuses is reported
 * and dropped, and the next line tries again.
 */
import { constants } from 'node:fs';
import { dirname } from 'node:path';
import { Writable } from 'node:stream';
import { nullIfMissing } from '../../base/index.ts';
import { mkdir, open, rename, rm, stat, type SideFile } from '../side-process/index.ts';
import { makePrivateDirectory, platform, PRIVATE_FILE } from '../platform/index.ts';

export type RotatingFileOptions = Readonly<{
  path: string;
  /** In bytes; a single line may be longer. */
  sizeMax: number;
  /** Includes the current file. */
  filesMax: number;
  /** Returns the first lines of each new file after the first. */
  head?: () => string;
  /** Called for every line that could not be written. */
  failed: (error: unknown) => void;
}>;

/** `isFile` is false for `/dev/stderr` and the like, which are never rotated. */
type OpenFile = {
  readonly handle: SideFile;
  readonly isFile: boolean;
  readonly dev: number;
  readonly ino: number;
  size: number;
};

/**
 * Returns a stream that takes one line a chunk and writes one at a time. Ending it closes the file. A missing
 * directory is created.
 */
export function rotatingFile(options: RotatingFileOptions): Writable {
  let current: OpenFile | null = null;
  const append = async (line: Buffer): Promise<void> => {
    current = current === null ? await openFile(options.path) : await reopenIfMoved(current, options);
    if (current.isFile && current.size > 0 && current.size + line.length > options.sizeMax) {
      const { handle } = current;
      const previous = await handle.stat();
      current = null;
      await handle.close();
      // While another program has one of the files open, the log grows beyond its size.
      await rotate(options).catch((error: unknown) => {
        if (!platform.isInUse(error)) throw error;
      });
      current = await nextFile(options.path, previous);
      const head = Buffer.from(options.head?.() ?? '');
      if (head.length > 0 && current.size === 0) {
        await current.handle.appendFile(head);
        current.size += head.length;
      }
    }
    const { handle } = current;
    await handle.appendFile(line).catch((error: unknown) => {
      // The next line opens the file again, because the process that had it open may have ended.
      current = null;
      handle.close().catch(() => undefined);
      throw error;
    });
    current.size += line.length;
  };
  const close = async (): Promise<void> => {
    await current?.handle.close();
  };
  /** Reports an error, which never ends the stream. */
  const then = (act: Promise<void>, next: () => void): void => {
    act.catch(options.failed).finally(next);
  };
  return new Writable({
    write: (line: Buffer, _encoding, next) => then(append(line), next),
    final: (next) => then(close(), next),
  });
}

async function openFile(path: string): Promise<OpenFile> {
  await makePrivateDirectory(dirname(path), mkdir);
  const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK } = constants;
  // Without O_NONBLOCK, a pipe that has no reader would block. With it, the pipe refuses immediately.
  const handle = await open(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, PRIVATE_FILE);
  const found = await handle.stat();
  // An earlier release or another umask made the file world-readable unintentionally. Permissions
  // that its owner gave to a group stay.
  if (found.isFile() && (found.mode & 0o007) !== 0) await handle.chmod(PRIVATE_FILE).catch(() => undefined);
  return { handle, size: found.size, isFile: found.isFile(), dev: found.dev, ino: found.ino };
}

/** Opens the next file with this group and these permissions, so that a group that may read the log can continue to. */
async function nextFile(
  path: string,
  { mode, gid }: Readonly<{ mode: number; gid: number }>,
): Promise<OpenFile> {
  const next = await openFile(path);
  if (!next.isFile || next.size > 0) return next;
  const { uid, gid: own } = await next.handle.stat();
  const isSame =
    own === gid ||
    (await next.handle.chown(uid, gid).then(
      () => true,
      () => false,
    ));
  // Without the same group, the file gets no group permissions.
  await next.handle.chmod(mode & (isSame ? 0o770 : 0o700)).catch(() => undefined);
  return next;
}

/**
 * Returns the open file, or a new one if it was moved or removed. If no new one can be opened, the old file
 * is still used.
 */
async function reopenIfMoved(current: OpenFile, { path, failed }: RotatingFileOptions): Promise<OpenFile> {
  if (!current.isFile) return current;
  const found = await stat(path).catch(() => null);
  if (found !== null && platform.isSameFile(current, found)) {
    // The file may have been emptied.
    current.size = found.size;
    return current;
  }
  try {
    const next = await nextFile(path, await current.handle.stat());
    await current.handle.close();
    return next;
  } catch (error) {
    failed(error);
    return current;
  }
}

/** Renames every file to the next number, from the oldest, which is overwritten, to the current one. */
async function rotate({ path, filesMax }: RotatingFileOptions): Promise<void> {
  const name = (number: number): string => (number === 0 ? path : `${path}.${number}`);
  if (filesMax === 1) await rm(path, {}, 0);
  // A rotation that was interrupted has left a gap. Moving the files behind it again would push them all out.
  let last = Math.min(1, filesMax - 1);
  while (last < filesMax - 1 && (await stat(name(last)).catch(nullIfMissing)) !== null) last += 1;
  for (let number = last; number > 0; number -= 1) {
    await rename(name(number - 1), name(number), 0).catch(nullIfMissing);
  }
}
