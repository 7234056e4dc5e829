/**
 * How the share is mounted. NFS and SMB clients cache what they have read while a delegation or a lease
 * allows it, and continue to do so while they are cut off. Reading what the file server really has means
 * bypassing that cache, which works differently for each.
 * Source: PROTOCOL.md §2 Write; REASONS.md M1 to M6.
 */
import { readFile } from 'node:fs/promises';
import { parseMounts } from '../../base/index.ts';

export type Mount = Readonly<{
  kind: 'nfs' | 'smb' | 'local';
  /** The mount option that keeps locks on this machine; null if there is none. */
  localLocks: string | null;
}>;

const KINDS: Readonly<Record<string, Mount['kind']>> = { nfs: 'nfs', nfs4: 'nfs', cifs: 'smb', smb3: 'smb' };
const LOCAL_LOCKS = ['nolock', 'local_lock=all', 'local_lock=flock', 'nobrl'];
export const LOCAL: Mount = { kind: 'local', localLocks: null };

/** Finds the mount of the file system with this device number. Anything that Linux does not list counts as local. */
export async function mountOf(device: bigint): Promise<Mount> {
  try {
    return mountIn(await readFile('/proc/self/mountinfo', 'utf8'), device);
  } catch {
    return LOCAL;
  }
}

/**
 * `table`: in the format of proc(5), for example `36 35 0:45 / /share rw - nfs4 files:/
 * rw,vers=4.2,local_lock=none`.
 */
export function mountIn(table: string, device: bigint): Mount {
  const [major, minor] = deviceNumbers(device);
  const mount = parseMounts(table).find(({ device: found }) => found === `${major}:${minor}`);
  const kind = KINDS[mount?.type ?? ''] ?? 'local';
  if (mount === undefined || kind === 'local') return LOCAL;
  return { kind, localLocks: LOCAL_LOCKS.find((option) => mount.options.includes(option)) ?? null };
}

export function deviceNumbers(device: bigint): readonly [major: bigint, minor: bigint] {
  const major = ((device >> 8n) & 0xfffn) | ((device >> 32n) & ~0xfffn);
  const minor = (device & 0xffn) | ((device >> 12n) & 0xffffff00n);
  return [major, minor];
}
