/**
 * Stands between the code and the real disk. It applies the rules of one operating system, and records what a power
 * cut could lose. It knows those rules itself, and never asks the code under test.
 */
import type * as fs from 'node:fs';
import { dirname } from 'node:path';

export const disk = {
  system: 'Linux',
  /** Files with writes, and directories with renames or removals, that no flush has followed. */
  unflushed: new Set<string>(),
  /** Files that got their name before their content was flushed. */
  renamedEarly: new Array<string>(),
  flushed: new Array<string>(),
  /** Files that a backup program has open, with what it still allows. */
  held: new Map<string, 'writes' | 'reads'>(),
  refusals: 0,
  /** The flags of the last `open` of each file. */
  flags: new Map<string, string | number>(),
  refusesDirect: false,
  realPath: '',
};

const opened: Record<number, { path: string; isSynchronous: boolean }> = {};

function flushed(fd: number): void {
  const { path } = opened[fd];
  disk.unflushed.delete(path);
  disk.flushed.push(path);
}

function written(fd: number): void {
  const { path, isSynchronous } = opened[fd];
  if (isSynchronous) disk.flushed.push(path);
  else disk.unflushed.add(path);
}

function refuse(code: string): never {
  disk.refusals += 1;
  throw Object.assign(new Error(code), { code });
}

export const watchedFs = (real: typeof fs) => ({
  ...real,
  writevSync: (fd: number, parts: Uint8Array[], at: number) => (written(fd), real.writevSync(fd, parts, at)),
  fdatasyncSync: flushed,
});

export function watchedPromises(real: typeof fs.promises) {
  const { O_DSYNC, O_SYNC, O_DIRECT, O_RDONLY } = real.constants;
  const remove = async (path: string, options?: fs.RmOptions): Promise<void> => {
    if (disk.held.has(path)) refuse('EBUSY');
    await real.rm(path, options);
    if (path.endsWith('.seg')) disk.unflushed.add(dirname(path));
  };
  const open = async (path: string, flags: string | number = 'r', mode?: number) => {
    const isReadOnly = flags === 'r' || flags === O_RDONLY;
    if (disk.held.get(path) === 'reads' && !isReadOnly) refuse('EBUSY');
    if (disk.refusesDirect && Number(flags) & O_DIRECT) refuse('EINVAL');
    disk.flags.set(path, flags);
    const isDirectory = disk.system === 'Windows' && (await real.stat(path).catch(() => null))?.isDirectory();
    const plain = typeof flags === 'number' ? flags & ~(O_SYNC | O_DIRECT) : flags;
    const handle = await real.open(path, isDirectory ? 'r' : plain, mode);
    const { fd } = handle;
    opened[fd] = { path, isSynchronous: disk.system === 'Linux' && (Number(flags) & O_DSYNC) !== 0 };
    for (const name of ['write', 'writev', 'writeFile', 'appendFile', 'truncate'] as const) {
      const call = handle[name].bind(handle) as (...args: unknown[]) => Promise<never>;
      handle[name] = (...args: unknown[]) =>
        call(...args).finally(() =>
          name === 'truncate' ? disk.unflushed.add(opened[fd].path) : written(fd),
        );
    }
    handle.sync = handle.datasync = async () => {
      if (disk.system === 'Windows' && isReadOnly) refuse('EPERM');
      // A caller that does not wait for its flush is done before this.
      await new Promise(setImmediate);
      flushed(fd);
    };
    return handle;
  };
  return {
    ...real,
    open,
    rm: remove,
    unlink: remove,
    realpath: async () => disk.realPath || refuse('EISDIR'),
    writeFile: async (path: string, text: string, { flag = 'w' } = {}) => {
      const file = await open(path, flag);
      await file.writeFile(text).finally(() => file.close());
    },
    rename: async (from: string, to: string) => {
      if (disk.held.has(from) || disk.held.has(to)) refuse('EPERM');
      await real.rename(from, to);
      if (disk.unflushed.has(from)) disk.renamedEarly.push(to);
      for (const file of Object.values(opened)) if (file.path === from) file.path = to;
      disk.unflushed.add(dirname(to));
    },
  };
}
