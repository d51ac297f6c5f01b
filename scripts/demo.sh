#!/usr/bin/env bash
# demo.sh [down]: starts a MySQL InnoDB Cluster on a real Kubernetes on this machine, and keeps it
# running until Ctrl-C. `demo.sh down` removes what an earlier run left. It needs root on Debian,
# Node.js 20 or newer and npm. Everything else is built or downloaded once, into the cache.
# REAL_MYSQLSH=PATH: use this MySQL Shell (its directory or program) instead of the stand-in.
# MYSQL_VERSION=VERSION: run this MySQL release, for example 8.4.2.
# KUBECONFIG=FILE: deploy deploy/ and the example to that cluster instead, and build nothing.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
cd "$PROJECT"

case ${1:-} in
  down) exec scripts/cluster.sh down ;;
  "") ;;
  *) sed -n '2,7p' "$0" && exit 2 ;;
esac
command -v npm >/dev/null || die "npm is missing: install Node.js 20 or newer with npm (Debian: apt-get install nodejs npm)"

if [ -n "${KUBECONFIG:-}" ]; then
  command -v kubectl >/dev/null || die "kubectl is missing: see https://kubernetes.io/docs/tasks/tools/"
  source "$HERE/runtime.sh"
  say "deploying to the cluster of KUBECONFIG=$KUBECONFIG (kubectl apply -k deploy)"
  kubectl apply -k deploy >/dev/null
  kubectl -n mysql-operator rollout status deployment/mysql-operator --timeout=180s >&2
  exec "$NODE_JS" scripts/demo.ts kubectl
fi

need_root
# Each step runs in its own session, so that its whole process group can be killed. It runs in the
# background, because a shell runs its traps only between foreground commands.
STEP=
step() {
  setsid "$@" &
  STEP=$!
  wait "$STEP"
}
# Removes the cluster, however this script exits.
leave() {
  trap '' INT TERM
  kill -TERM -- "-$STEP" 2>/dev/null || true
  say "stopping the cluster"
  scripts/cluster.sh down && say "nothing is left running"
  exit "$1"
}
trap 'leave 130' INT
trap 'leave 143' TERM

step fixtures/kubernetes/prepare.sh 3 || leave 1
source "$HERE/runtime.sh"
step "$NODE_JS" scripts/demo.ts scripts/cluster.sh kubectl || leave 1
say "running; Ctrl-C (or ./scripts/demo.sh down in another terminal) stops it and removes everything"
while [ -d "$RUN" ]; do sleep 2 & wait $!; done
say "another process has stopped the cluster"
