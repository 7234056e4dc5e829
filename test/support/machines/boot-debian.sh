#!/bin/sh
# Boots the Debian in a directory with systemd, in namespaces and a control group of its own, with no network but loopback: it is isolated from this machine,
# and all of it ends with this process. Run it with `unshare --mount`. Arguments: the directory, which is written to; a name for the control group; a directory that
# it sees as /srv/lockstep, like a share (optional).
set -e
root=$1 group=$2
mount -t cgroup2 cgroup2 "$root/mnt"
mkdir "$root/mnt/$group"
echo $$ >"$root/mnt/$group/cgroup.procs"
umount "$root/mnt"

exec unshare --mount --net --pid --ipc --uts --cgroup --fork --kill-child sh -ec '
  ip link set lo up
  mount --bind "$1" "$1"
  cd "$1"
  mount -t proc proc proc
  # Like a real machine, it has a boot id of its own.
  cat /proc/sys/kernel/random/uuid >etc/boot-id
  mount --bind etc/boot-id proc/sys/kernel/random/boot_id
  mount -t sysfs -o ro sysfs sys
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  mount -t tmpfs -o mode=755 tmpfs run
  mount -t tmpfs -o mode=755 tmpfs dev
  mkdir dev/shm dev/pts
  for each in null zero full random urandom tty; do
    touch dev/$each
    mount --bind /dev/$each dev/$each
  done
  [ -z "$2" ] || mount --bind "$2" srv/lockstep
  pivot_root . mnt
  # As systemd itself does on a machine: mounts and unmounts there propagate to its services.
  exec chroot . sh -ec "umount -l /mnt; mount --make-rshared /; exec env -i container=lockstep PATH=/usr/sbin:/usr/bin /lib/systemd/systemd"
' sh "$root" "$3"
