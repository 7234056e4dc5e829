#!/bin/sh
# Runs before the .deb or the .rpm is removed. Profiles and stores are kept.
set -e
# For a removal, dpkg passes "remove", and rpm passes the number of remaining versions: 0. Anything else is an upgrade,
# which does not affect a running server.
case $1 in remove | 0) ;; *) exit 0 ;; esac

if [ -d /run/systemd/system ] && systemctl --quiet is-active lockstep-witness; then
  echo 'lockstep: the witness is still running here, and its pairs need it. Stop it (systemctl stop lockstep-witness), then remove the package again.' >&2
  exit 1
fi
if [ -d /run/systemd/system ] && systemctl --quiet is-active lockstep-archive; then
  echo 'lockstep: the archive is still running here. Stop it (systemctl stop lockstep-archive), then remove the package again.' >&2
  exit 1
fi
if [ -d /run/systemd/system ]; then
  # Checks the units of further pairs, because one that is waiting for its restart has no process.
  further=$(systemctl list-units --plain --no-legend --full --state=active,activating,reloading 'lockstep@*' | cut -d ' ' -f 1 | tr '\n' ' ')
  if [ -n "$further" ]; then
    ! systemctl --quiet is-active lockstep || further="lockstep $further"
    echo "lockstep: servers are still running here, and a package never stops one. Stop them (systemctl stop ${further% }), then remove the package again." >&2
    exit 1
  fi
fi
if readlink /proc/[0-9]*/exe | grep -q '^/usr/lib/lockstep/'; then
  echo 'lockstep: a server is still running here, and a package never stops one. Stop it (lockstep stop), then remove the package again.' >&2
  exit 1
fi
! command -v systemctl >/dev/null || systemctl --quiet disable lockstep lockstep@.service lockstep-witness lockstep-archive
rm -rf /usr/lib/lockstep/current /usr/lib/lockstep/[0-9]*
