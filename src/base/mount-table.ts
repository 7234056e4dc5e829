/** Parses the kernel's mount table. This doesn't access any of the mounts. Source: proc_pid_mountinfo(5). */

export type MountEntry = Readonly<{
  /** `major:minor`. */
  device: string;
  /** The directory of the file system that is mounted. */
  root: string;
  point: string;
  /** `nfs4`, `cifs`, `ext4`. */
  type: string;
  /** `files:/srv/lockstep`. */
  source: string;
  /** Options of the mount, then of its file system: `rw`, `vers=4.2`, `local_lock=none`. */
  options: readonly string[];
}>;

/**
 * `table`: contents of /proc/self/mountinfo, with lines like `36 35 0:45 / /share rw - nfs4 files:/
 * rw,vers=4.2`.
 */
export const parseMounts = (table: string): MountEntry[] =>
  table.split('\n').flatMap((line) => {
    const [before = '', after] = line.split(' - ');
    const [, , device, root = '/', point, mountOptions = ''] = before.split(' ');
    if (after === undefined || device === undefined || point === undefined) return [];
    const [type = '', source = '', options = ''] = after.split(' ');
    return [
      {
        device,
        root: unescaped(root),
        point: unescaped(point),
        type,
        source: unescaped(source),
        options: [...mountOptions.split(','), ...options.split(',')],
      },
    ];
  });

/**
 * Returns the mount that contains a directory. Of two mounts at the same place, the later one hides the
 * other.
 */
export function mountContaining(directory: string, mounts: readonly MountEntry[]): MountEntry | null {
  let best: MountEntry | null = null;
  for (const mount of mounts)
    if (isWithin(directory, mount.point) && mount.point.length >= (best?.point.length ?? 0)) best = mount;
  return best;
}

/** Returns for example `10.0.0.9` from `addr=10.0.0.9`; null if there is no such option. */
export const mountOption = ({ options }: MountEntry, name: string): string | null =>
  options.find((option) => option.startsWith(`${name}=`))?.slice(name.length + 1) ?? null;

const isWithin = (directory: string, point: string): boolean =>
  point === '/' || directory === point || directory.startsWith(`${point}/`);

const unescaped = (text: string): string =>
  text.replace(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
