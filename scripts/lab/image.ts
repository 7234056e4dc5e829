/**
 * Builds the disk image for all machines of the lab: a small Debian with its kernel, a file server for NFS
 * and SMB, and clients for both. It is built once from Debian's packages, in run/lab/, which git ignores.
 * Needs root, debootstrap and mke2fs.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';
import { copyLibraries } from '../package/node.ts';

const SUITE = 'bookworm';
const PACKAGES = [
  'linux-image-cloud-amd64',
  'nfs-kernel-server',
  'samba',
  'cifs-utils',
  'iproute2',
  'kmod',
  'procps',
  // The libraries that Node needs.
  'libstdc++6',
  'libatomic1',
];
/** The kernel modules that are needed before the first disk can be read. */
const FIRST_MODULES = ['virtio_pci', 'virtio_blk', 'ext4'];
const SIZE = '1500M';

export type Image = Readonly<{ kernel: string; initrd: string; disk: string }>;

/**
 * Builds the image if it is missing. This takes some minutes, the first time mostly for downloading packages.
 */
export function image(log: (text: string) => void): Image {
  const directory = join(projectDirectory, 'run/lab');
  mkdirSync(directory, { recursive: true });
  const root = debian(directory, log);
  const init = readFileSync(join(import.meta.dirname, 'guest-init.sh'));
  const made = createHash('sha256').update(init).update(process.version).digest('hex').slice(0, 12);
  const boot = join(root, 'boot');
  const found = {
    kernel: join(boot, named(boot, 'vmlinuz-')),
    initrd: join(boot, named(boot, 'initrd.img-')),
    disk: join(directory, `disk-${made}.img`),
  };
  if (existsSync(found.disk)) return found;
  log('making the disk');
  writeFileSync(join(root, 'guest-init.sh'), init, { mode: 0o755 });
  run('cp', process.execPath, join(root, 'usr/local/bin/node'));
  copyLibraries(join(process.execPath, '../..'), join(root, 'usr/local/lib'));
  for (const name of readdirSync(directory)) if (name.startsWith('disk-')) rmSync(join(directory, name));
  writeDisk(found.disk, SIZE, root);
  return found;
}

/** Creates an ext4 file system in a file, with the contents of `directory`. */
export function writeDisk(path: string, size: string, directory?: string): void {
  const fresh = `${path}.new`;
  rmSync(fresh, { force: true });
  run('mke2fs', '-q', '-t', 'ext4', ...(directory === undefined ? [] : ['-d', directory]), fresh, size);
  renameSync(fresh, path);
}

function debian(directory: string, log: (text: string) => void): string {
  const root = join(
    directory,
    `${SUITE}-${createHash('sha256').update(PACKAGES.join()).digest('hex').slice(0, 8)}`,
  );
  if (existsSync(root)) return root;
  log(`installing Debian ${SUITE} into ${root}`);
  const fresh = `${root}.new`;
  rmSync(fresh, { recursive: true, force: true });
  run('debootstrap', '--variant=minbase', `--include=${PACKAGES.join()}`, SUITE, fresh);
  rmSync(join(fresh, 'var/cache/apt'), { recursive: true });
  writeFileSync(join(fresh, 'etc/initramfs-tools/modules'), `${FIRST_MODULES.join('\n')}\n`);
  writeFileSync(join(fresh, 'etc/initramfs-tools/conf.d/lab'), 'MODULES=list\nCOMPRESS=gzip\n');
  run('chroot', fresh, 'update-initramfs', '-u');
  renameSync(fresh, root);
  return root;
}

function named(directory: string, start: string): string {
  const name = readdirSync(directory).find((entry) => entry.startsWith(start));
  if (name === undefined)
    throw new Error(`${directory} has no ${start}…; delete its parent directory and start again`);
  return name;
}

function run(program: string, ...args: readonly string[]): void {
  try {
    execFileSync(program, args, { stdio: ['ignore', 'ignore', 'pipe'], maxBuffer: 64 * 1024 * 1024 });
  } catch (failure) {
    throw new Error(`${program} failed; the lab needs root and, on Debian: ${NEEDED}`, { cause: failure });
  }
}

export const NEEDED = 'apt-get install debootstrap qemu-system-x86 iproute2 e2fsprogs';
