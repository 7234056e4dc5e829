#!/bin/sh
# The entry point of the image. For a server, it does the work of lockstep.service. Its parent, tini, forwards
# signals to it and reaps orphaned processes. Source: docs/setup/containers.md.
umask 027
[ "$1" != lockstep ] || shift

case "$*" in
  sh | 'sh '* | /*) exec "$@" ;;
  compose | secrets) exec lockstep container "$1" ;;
  'init --from -')
    # `init` reads only files. This one is in memory, and ends with the container.
    cd /dev/shm && cat >for-secondary.yaml && exec lockstep init --from for-secondary.yaml
    exit
    ;;
  *--help | *' -h') exec lockstep "$@" ;;
  'witness serve'*)
    lockstep container prepare witness && exec lockstep "$@"
    exit
    ;;
  serve | 'serve '*) lockstep container prepare server || exit ;;
  *) exec lockstep "$@" ;;
esac

# A dump of the memory contains messages.
ulimit -c 0
export LOCKSTEP_RESTARTS=yes
child='' stopping=''
trap 'signalled=yes stopping=yes; [ -z "$child" ] || kill -TERM "$child"' TERM INT
trap 'signalled=yes; [ -z "$child" ] || kill -HUP "$child"' HUP

# Runs a command and sets `code`. A signal interrupts `wait`, so it is repeated until the command has ended.
run() {
  "$@" &
  child=$!
  [ -z "$stopping" ] || kill -TERM "$child"
  signalled=yes
  while [ -n "$signalled" ]; do
    signalled=''
    wait "$child"
    code=$?
  done
  child=''
}

# 142: `lockstep restart`, a drill, or the lock keeper of a frozen server.
code=142
while [ "$code" = 142 ]; do
  [ -z "$stopping" ] || exit 0
  run lockstep "$@"
done

# A restart policy can't exclude an exit code, and each restart would only hold the other server up.
if [ "$code" = 7 ] && [ -z "$stopping" ]; then
  echo 'The server has stopped itself, and the container is now unhealthy. Fix the cause above, then restart the container.' >&2
  while [ -z "$stopping" ]; do run sleep 86400; done
  exit 7
fi
exit "$code"
