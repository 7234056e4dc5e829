#!/bin/sh
# Runs after the .deb or the .rpm is installed, upgraded or downgraded. It never starts, stops or restarts a server,
# because both machines of a pair may be upgraded in the same night.
set -e
version=@VERSION@
programs=/usr/lib/lockstep

for user in lockstep lockstep-witness lockstep-archive; do
  getent group "$user" >/dev/null || groupadd --system "$user"
  getent passwd "$user" >/dev/null ||
    useradd --system --gid "$user" --home-dir "/var/lib/$user" --no-create-home --shell /usr/sbin/nologin "$user"
done

# Creates missing directories. Existing ones keep their owner and permissions.
directory() { # <path> <owner> <mode>
  [ -d "$1" ] || install -d -o "$2" -g lockstep -m "$3" "$1"
}
directory /etc/lockstep root 0750
directory /var/lib/lockstep lockstep 0700
directory /var/log/lockstep lockstep 0750

# Gives each version its own directory of hard links. The package manager replaces the files in `package`, but a running
# server needs its own files to start new lock keepers.
former=$(readlink "$programs/current" || true)
cp -alfT "$programs/package" "$programs/$version"
ln -sfn "$version" "$programs/current.new"
mv -fT "$programs/current.new" "$programs/current"

# Removes older versions unless they are running. The previous one stays, because a server may be starting from it.
for each in "$programs"/[0-9]*; do
  name=${each##*/}
  [ "$name" = "$version" ] || [ "$name" = "$former" ] || readlink /proc/[0-9]*/exe | grep -q "^$each/" || rm -r "$each"
done

[ ! -d /run/systemd/system ] || systemctl daemon-reload

# Restarts the witness and the archive. Their pairs stay in service without them.
for name in witness archive; do
  if [ -d /run/systemd/system ] && systemctl --quiet is-active "lockstep-$name"; then
    systemctl restart "lockstep-$name" && echo "lockstep: the $name was restarted with $version." ||
      echo "lockstep: the $name could not be restarted. See: journalctl -u lockstep-$name" >&2
  fi
done

if [ ! -e /etc/lockstep/server.env ] && ! ls /etc/lockstep/pairs/*/server.env >/dev/null 2>&1; then
  [ -d /var/lib/lockstep-witness ] || [ -d /var/lib/lockstep-archive ] || {
    echo 'lockstep: installed, and nothing was started. Next: lockstep init; then: systemctl enable --now lockstep'
    echo 'lockstep: on a witness instead: lockstep witness add for-witness.yaml; then: systemctl enable --now lockstep-witness'
  }
elif readlink /proc/[0-9]*/exe | grep "^$programs/" | grep -qv "^$programs/$version/"; then
  echo "lockstep: $version is installed. Each running server keeps its version until you restart it. Restart the standby first."
  hint() { # <unit> <command>
    pid=$(systemctl show --property=MainPID --value "$1" 2>/dev/null || true)
    case $(readlink "/proc/${pid:-0}/exe" || true) in
      '' | "$programs/$version/"*) ;;
      *) echo "lockstep: to restart $1, run: $2" ;;
    esac
  }
  hint lockstep.service 'lockstep restart'
  for file in /etc/lockstep/pairs/*/server.env; do
    pair=$(basename "$(dirname "$file")")
    [ ! -e "$file" ] || hint "lockstep@$pair.service" "lockstep restart --pair $pair"
  done
fi
