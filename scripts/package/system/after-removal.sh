#!/bin/sh
# Runs after the package is removed or purged. A purge deletes the profiles and the logs. It never deletes a store, which
# may contain messages that no other server has.
set -e
[ ! -d /run/systemd/system ] || systemctl daemon-reload
[ "$1" = purge ] || exit 0

homes() { # <server.env>...
  sed -n 's/^LOCKSTEP_HOME="\{0,1\}\([^"]*\)"\{0,1\}$/\1/p' "$@" 2>/dev/null || true
}
homes /etc/lockstep/pairs/*/server.env | while read -r each; do
  rmdir "$each" 2>/dev/null || [ ! -d "$each" ] ||
    echo "lockstep: the store of a further pair is still in $each. Delete it once you no longer need its messages."
done
home=$(homes /etc/lockstep/server.env)
home=${home:-/var/lib/lockstep}
rm -rf /etc/lockstep /var/log/lockstep /var/cache/lockstep-witness
rmdir "$home/pairs" 2>/dev/null || true
rmdir "$home" 2>/dev/null || [ ! -d "$home" ] ||
  echo "lockstep: the stores are still in $home, with all queued messages. Delete them once you no longer need them."
[ ! -d /var/lib/lockstep-witness ] ||
  echo 'lockstep: the records and keys of the witness are still in /var/lib/lockstep-witness. Delete them once no pair needs them.'
[ ! -d /var/lib/lockstep-archive ] ||
  echo 'lockstep: the archive is still in /var/lib/lockstep-archive, with all its messages. Delete it once you no longer need it.'
