/**
 * How the share is mounted. NFS and SMB clients cache what they have read while a delegation or a lease
 * allows it, and continue to do so while they are cut off. Reading what the file server really has means
 * bypassing that cache, which works differently for each.
 * Source: PROTOCOL.md §2 Write; REASONS.md M1 to M6.
 */
import { readFile, statfs } from 'node:fs/promises';
import { parseMounts } from '../../base/index.ts';
import { shareKindOf } from '../../core/doctor/index.ts';
import { UNKNOWN_MOUNT, type Mount } from './platform.ts';

type Kind = Mount['kind'];

/** By their numbers in statfs(2). The local ones: ext, XFS, Btrfs, ZFS, F2FS, bcachefs, tmpfs, ramfs and overlay. */
const FILE_SYSTEMS: readonly (readonly [Kind, readonly number[]])[] = [
  ['nfs', [0x6969]],
  ['smb', [0xff534d42, 0xfe534d42, 0x517b]],
  [
    'local',
    [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0xca451a4e, 0x01021994, 0x858458f6, 0x794c7630],
  ],
];
const LOCAL_LOCKS = ['nolock', 'local_lock=all', 'local_lock=flock', 'nobrl'];

/** Empty if the kernel does not list its mounts. */
export const readMountTable = (): Promise<string> => readFile('/proc/self/mountinfo', 'utf8').catch(() => '');

export async function mountOf(directory: string, device: bigint): Promise<Mount> {
  const mount = mountIn(await readMountTable(), device);
  if (mount.kind !== 'unknown') return mount;
  // The table may be hidden, and it does not list the devices of subvolumes.
  return kindAt(directory).then(
    (kind) => ({ kind, localLocks: null }),
    () => UNKNOWN_MOUNT,
  );
}

export async function kindAt(path: string | Buffer): Promise<Kind> {
  const { type } = await statfs(path, { bigint: true });
  return FILE_SYSTEMS.find(([, numbers]) => numbers.includes(Number(type & 0xffffffffn)))?.[0] ?? 'unknown';
}

/**
 * `table`: in the format of proc(5), for example `36 35 0:45 / /share rw - nfs4 files:/
 * rw,vers=4.2,local_lock=none`.
 */
export function mountIn(table: string, device: bigint): Mount {
  const [major, minor] = deviceNumbers(device);
  const mount = parseMounts(table).find(({ device: found }) => found === `${major}:${minor}`);
  if (mount === undefined) return UNKNOWN_MOUNT;
  const kind = shareKindOf(mount);
  if (kind === 'other') return UNKNOWN_MOUNT;
  return { kind, localLocks: LOCAL_LOCKS.find((option) => mount.options.includes(option)) ?? null };
}

export function deviceNumbers(device: bigint): readonly [major: bigint, minor: bigint] {
  const major = ((device >> 8n) & 0xfffn) | ((device >> 32n) & ~0xfffn);
  const minor = (device & 0xffn) | ((device >> 12n) & 0xffffff00n);
  return [major, minor];
}
