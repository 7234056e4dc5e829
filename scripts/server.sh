#!/usr/bin/env bash
# Runs one Lockstep server, or sends a command to a running one. Runs in the foreground unless --daemon is
# given; see docs/operate/daily.md.
set -euo pipefail

usage() {
  cat <<'TEXT'
scripts/server.sh [primary|secondary] [start|stop|status|web|switchover|reload] [options]

  start        run the server in the foreground (default); Ctrl-C stops it cleanly
  stop         stop it cleanly and show which server is active
  status       show the status of both servers
  web          print a link to the web console that signs you in
  switchover   make the other server active
  reload       reload its certificates without a restart

After `lockstep init`, you can leave out the server: the default is the server on this machine.

  --pair <name>       a further pair of this machine (default: the first)
  --profile <name>    directory in profiles/, or a path that contains a slash (default: haprofile1)
  --kind <kind>       kind of server: peer (default) or enterprise
  --set <key=value>   override an option of the profile for this run; repeatable
  --daemon            start: in the background, with a pid file below LOCKSTEP_HOME
  --new-pair          start: start a new pair with this server alone, if it has never belonged to one
TEXT
}

fail() { # <exit code> <sentence>
  echo "server.sh: $2" >&2
  exit "$1"
}

# Finds the real location of this script, even if it was called through a link.
script=$(readlink -f "${BASH_SOURCE[0]}")
project=$(dirname "$(dirname "$script")")
program=$project/dist/cli/main.js

# A further pair has a server.env of its own, which takes precedence over the environment.
pair=${LOCKSTEP_INSTANCE:-} named='' has_profile='' before='' below=''
for word; do
  [ "$before" != --pair ] || named=yes pair=$word
  [ "$word" != --profile ] || has_profile=yes
  before=$word
done
[ -z "$named" ] || [ -z "$has_profile" ] || fail 2 'use either --pair or --profile'
[ -z "$named" ] || [[ $pair =~ ^[A-Za-z0-9][A-Za-z0-9_.-]*$ ]] || fail 2 "\"$pair\" is not the name of a pair"
[ -z "$has_profile" ] || pair=''
if [ -n "$pair" ]; then
  below=/pairs/$pair
  unset LOCKSTEP_SERVER LOCKSTEP_PROFILE LOCKSTEP_HOME
fi

# Reads which server this machine is, if `lockstep init` was run here. The environment takes precedence.
for file in "${XDG_CONFIG_HOME:-${HOME:-}/.config}/lockstep$below/server.env" "/etc/lockstep$below/server.env"; do
  [ -r "$file" ] || continue
  while IFS='=' read -r key value; do
    [[ $key == LOCKSTEP_* && -z ${!key+said} ]] || continue
    value=${value#\"}
    export "$key=${value%\"}"
  done <"$file"
  break
done
[ -z "$pair" ] || [ -n "${LOCKSTEP_PROFILE:-}" ] ||
  fail 2 "this machine has no further pair \"$pair\". lockstep pairs lists the names; for the first pair, leave out --pair"
home=${LOCKSTEP_HOME:-$project/run}

server=${LOCKSTEP_SERVER:-} order='start' profile=${LOCKSTEP_PROFILE:-haprofile1} kind='peer' daemon='' orders=0
more=()
while [ $# -gt 0 ]; do
  case $1 in
    primary | secondary) server=$1 ;;
    start | stop | status | web | switchover | reload) order=$1 orders=$((orders + 1)) ;;
    --pair | --profile | --kind | --set)
      [ $# -ge 2 ] || fail 2 "$1 needs a value"
      case $1 in
        --profile) profile=$2 ;;
        --kind) kind=$2 ;;
        --set) more+=(--set "$2") ;;
      esac
      shift ;;
    --daemon) daemon=yes ;;
    --new-pair) more+=(--new-pair) ;;
    -h | --help) usage; exit 0 ;;
    *) usage >&2; fail 2 "unknown argument \"$1\"" ;;
  esac
  shift
done
[ -n "$server" ] || { usage >&2; fail 2 'specify which server: primary or secondary'; }
[ "$orders" -le 1 ] || fail 2 'give only one command at a time'
command -v node >/dev/null || fail 1 'there is no node on the PATH; install Node.js 20 or newer'
[ -f "$program" ] || fail 1 "the program is not built; run in $project: npm ci && npm run build"

arguments=("$server" --profile "$profile" --kind "$kind" ${more[@]+"${more[@]}"})
name=${profile//\//_}-$server-$kind
pid_file=$home/$name.pid
out_file=$home/$name.out

# Prints the pid from the pid file if that process is this server. Fails if another program has reused the pid.
running_pid() {
  local pid command
  pid=$(cat "$pid_file" 2>/dev/null) || return 1
  [[ $pid =~ ^[0-9]+$ ]] || return 1
  if [ -d /proc/self ]; then
    command=$(tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline") || return 1
  else
    command=$(ps -p "$pid" -o args= 2>/dev/null) || return 1
  fi
  [[ $command == *"$program serve $server --profile $profile --kind $kind "* ]] || return 1
  echo "$pid"
}

# Runs the server, and restarts it only if it exits on SIGALRM: after `lockstep restart`, or if its keeper killed it because it was frozen.
keep_running='
  pid_file=$1; shift
  export LOCKSTEP_RESTARTS=yes
  while :; do
    "$@" & echo $! >"$pid_file"
    code=0; wait $! || code=$?
    [ "$code" -eq $((128 + 14)) ] || exit "$code"
  done'

start_daemon() {
  local pid runner code
  if pid=$(running_pid); then
    fail 4 "$server is already running as process $pid (pid file $pid_file)"
  fi
  mkdir -p "$home"
  # The console output may contain user names and topics.
  (umask 077 && : >"$out_file")
  chmod go= "$out_file"
  rm -f "$pid_file"
  # Starts a separate session, so that closing the terminal does not stop the server.
  nohup setsid bash -c "$keep_running" lockstep "$pid_file" node "$program" serve "${arguments[@]}" \
    >>"$out_file" 2>&1 </dev/null &
  runner=$!
  # The server is up once it responds. If it exits instead, its output shows why.
  for _ in $(seq 1 150); do
    if ! kill -0 "$runner" 2>/dev/null; then
      code=0
      wait "$runner" || code=$?
      rm -f "$pid_file"
      cat "$out_file" >&2
      fail "$code" "$server did not start (exit code $code)"
    fi
    if grep -q . "$out_file" && answers; then
      pid=$(cat "$pid_file")
      echo "$server is running in the background as process $pid; log: $out_file; stop it with: $(stop_line)"
      return
    fi
    sleep 0.2
  done
  fail 1 "$server, process $(cat "$pid_file"), has not responded for 30 s; see $out_file"
}

# Prints the command that stops exactly this server, quoted for a shell. A different kind or admin.port means a different server.
stop_line() {
  local words=("$0" "$server" stop --profile "$profile") at
  [ -z "$pair" ] || words=("$0" "$server" stop --pair "$pair")
  [ "$kind" = peer ] || words+=(--kind "$kind")
  for ((at = 0; at < ${#more[@]}; at++)); do
    [ "${more[at]}" != --set ] || words+=(--set "${more[at + 1]}")
  done
  printf '%q ' "${words[@]}" | sed 's/ $//'
}

# Checks that the server itself responds, not only its peer. The pair status (the exit code of status) is ignored.
answers() {
  { node "$program" status "${status_arguments[@]}" --json 2>/dev/null || true; } |
    node -e 'let t="";process.stdin.on("data",(d)=>t+=d).on("end",()=>{try{process.exit(JSON.parse(t)[process.argv[1]].status?0:1)}catch{process.exit(1)}})' "$server"
}

stop_server() {
  local pid code=0
  node "$program" stop "${status_arguments[@]}" || code=$?
  if [ "$code" -eq 6 ]; then
    # The server is not responding: it is frozen, still starting, or not running. Sends a signal to the process in the pid file.
    pid=$(running_pid) || { rm -f "$pid_file"; fail 6 "$server is not running"; }
    echo "$server is not responding; sending a signal to process $pid"
    kill -TERM "$pid"
    for _ in $(seq 1 150); do
      kill -0 "$pid" 2>/dev/null || { rm -f "$pid_file"; echo "$server has stopped (process $pid)"; return; }
      sleep 0.2
    done
    fail 5 "process $pid is still running after 30 s; kill it with: kill -9 $pid (acknowledged messages are safe)"
  fi
  [ "$code" -eq 0 ] || exit "$code"
  rm -f "$pid_file"
}

# All arguments except those that apply only to a start.
status_arguments=()
for argument in "${arguments[@]}"; do
  [ "$argument" = --new-pair ] || status_arguments+=("$argument")
done

case $order in
  start) if [ -n "$daemon" ]; then start_daemon; else exec node "$program" serve "${arguments[@]}"; fi ;;
  stop) stop_server ;;
  web) exec node "$program" web --on "${status_arguments[@]}" ;;
  status | switchover | reload) exec node "$program" "$order" "${status_arguments[@]}" ;;
esac
