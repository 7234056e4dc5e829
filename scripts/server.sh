#!/usr/bin/env bash
# Runs one Lockstep server, or sends a command to a running one: see --help, and docs/setup/install.md.
project=$(dirname "$(dirname "$(readlink -f "$0")")")
fail() { echo "server.sh: $1" >&2; exit 1; }
command -v node >/dev/null || fail 'there is no node on the PATH; install Node.js 26'
[ -f "$project/dist/cli/main.js" ] || fail "the program is not built; run in $project: npm ci && npm run build"
LOCKSTEP_SCRIPT=$0 exec node "$project/dist/cli/main.js" server "$@"
