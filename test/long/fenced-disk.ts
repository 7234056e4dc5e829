/**
 * Stands in for a SAN disk with SCSI persistent reservations. The disk is a file. Each machine reaches it through two
 * loop devices: the upper one is its disk, with its own cache, and the lower one is its path. The fence makes the
 * path read-only, so the kernel gets an I/O error for each write, even on a mounted file system.
 */
import { execFileSync } from 'node:child_process';
import { mkdir, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { TwoMachines } from '../support/machines/two-machines.ts';
import { put } from './recipe.ts';

const SIZE = 512 * 2 ** 20;

/** Implements the reservation "write exclusive, registrants only". The real program checks the arguments. */
const SG_PERSIST = `#!/bin/sh -e
/usr/bin/sg_persist "$@" >/dev/null 2>&1 || case $? in 1 | 31) echo "wrong arguments: $*"; exit 1 ;; esac
cd /srv/lockstep/disk
me=$(cat /etc/hostname)
for word; do case $word in --param-rk=*) own=\${word#*=} ;; --param-sark=*) key=\${word#*=} ;; esac; done
has() { grep -qsx "$2" "$1"; }
conflict() { echo 'reservation conflict' >&2; exit 24; }
case "$*" in
  *--read-keys*) grep -hs . key-* | sed 's/^/    /'; exit ;;
  *--register-ignore*--param-sark=0\\ *) rm -f key-$me; if has holder $me; then rm holder; fi ;;
  *--register-ignore*) echo $key >key-$me ;;
  *--preempt-abort*--prout-type=5*)
    has key-$me $own && other=$(grep -lx $key key-*) || conflict
    rm $other
    if has holder \${other#key-}; then echo $me >holder; fi ;;
  *--reserve*--prout-type=5*)
    has key-$me $own && { [ ! -e holder ] || has holder $me; } || conflict
    echo $me >holder ;;
  *) echo "not simulated: $*"; exit 1 ;;
esac
for each in primary secondary; do
  if [ -e holder ] && [ ! -e key-$each ]; then mode=ro; else mode=rw; fi
  blockdev --set$mode /dev/path-$each
done`;

const run = (program: string, ...words: readonly string[]): string =>
  execFileSync(program, words, { encoding: 'utf8' }).trim();

/** Gives both machines the disk, as the device `path`. */
export async function attachFencedDisk(both: TwoMachines, path: string): Promise<void> {
  const file = join(both.share, 'disk/content');
  await mkdir(dirname(file));
  await writeFile(file, '');
  await truncate(file, SIZE);
  await both.each(async (machine, name) => {
    const lower = run('losetup', '--find', '--show', file);
    const upper = run('losetup', '--find', '--show', '--direct-io=on', lower);
    onTestFinished(() => {
      // The flag would outlast the device. The kernel detaches a device that is in use when its last user has ended.
      run('blockdev', '--setrw', lower);
      run('losetup', '--detach', upper, lower);
    });
    const node = (device: string): string => run('stat', '--format=b 0x%t 0x%T', device);
    await both.each((each) => each.runOrThrow(`mknod /dev/path-${name} ${node(lower)}`));
    await machine.runOrThrow(`mkdir -p ${dirname(path)} && mknod ${path} ${node(upper)}`);
    await put(machine, '/usr/local/bin/sg_persist', [SG_PERSIST]);
  });
}
