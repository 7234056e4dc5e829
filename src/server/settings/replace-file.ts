/** Replaces the content of a file in one step. At no moment can anybody read it who could not read it before. */
import { execFile } from 'node:child_process';
import type { Stats } from 'node:fs';
import { link, open, stat, type FileHandle } from 'node:fs/promises';
import { promisify } from 'node:util';
import { errorCode } from '../../base/index.ts';
import {
  createPrivateFile,
  renameDurably,
  renameOrOverwrite,
  platform,
  PRIVATE_FILE,
} from '../../io/platform/index.ts';

/** `file`: not a symbolic link. If this rejects before the directory is synced, the file is unchanged. */
export async function replaceFile(file: string, bytes: Uint8Array): Promise<void> {
  const [temporary, original] = [`${file}.tmp`, `${file}.inode.tmp`];
  const clear = () =>
    Promise.all([temporary, original].map((path) => platform.remove(path, { force: true })));
  await clear();
  const former = await stat(file);
  const handle = await createPrivateFile(temporary);
  try {
    await handle.writeFile(bytes);
    const keepsInode =
      platform.hasModes &&
      (former.nlink > 1 || ((former.mode & 0o77) !== 0 && (await mayHaveAcl(file, temporary))));
    await copyPermissions(handle, former, keepsInode ? PRIVATE_FILE : former.mode);
    await handle.sync();
    if (keepsInode) await rewriteInode({ file, temporary, original }, bytes);
    else await renameOrOverwrite(temporary, file, bytes);
  } finally {
    await handle.close();
    await clear();
  }
}

/** Node can't read ACLs, but GNU's `ls` marks them. A new file may have inherited one from its directory. */
const mayHaveAcl = (...files: readonly string[]): Promise<boolean> =>
  promisify(execFile)('/bin/ls', ['-nd', '--quoting-style=escape', '--', ...files], {
    env: {},
    timeout: 2_000,
  }).then(
    ({ stdout }) => /^.{10}[^ .]/m.test(stdout),
    () => true,
  );

/** Keeps the ACL and the hard links. The private new file has the name meanwhile, so a crash leaves no half file. */
async function rewriteInode(
  { file, temporary, original }: Readonly<Record<'file' | 'temporary' | 'original', string>>,
  bytes: Uint8Array,
): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    await link(file, original);
    await renameDurably(temporary, file);
    try {
      await handle.writeFile(bytes);
      await handle.truncate(bytes.length);
      await handle.sync();
    } catch {
      // The change is made, and the file stays private.
      return;
    }
    await renameDurably(original, file);
  } finally {
    await handle.close();
  }
}

/** An owner can't give a file to a group that it is not in. Nobody gains access through the group that it gets instead. */
async function copyPermissions(handle: FileHandle, { uid, gid }: Stats, mode: number): Promise<void> {
  try {
    await handle.chown(uid, gid);
  } catch (error) {
    if (errorCode(error) !== 'EPERM' || (await handle.stat()).uid !== uid) throw error;
    const common = (mode >> 3) & mode & 0o7;
    return handle.chmod((mode & 0o700) | (common << 3) | common);
  }
  return handle.chmod(mode & 0o777);
}
