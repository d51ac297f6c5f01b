#!/usr/bin/env bash
# demo.sh [kind|down]: starts a MySQL InnoDB Cluster on a real Kubernetes on this machine, and keeps
# it running until Ctrl-C. It needs Node.js 20 or newer and npm.
#   no argument   the local Kubernetes. It needs root on Debian, and gets everything else once. With
#                 micromamba on the PATH it downloads Kubernetes, and otherwise it compiles it.
#   kind          the same demo on kind, with the official MySQL image. It needs Docker, kind and kubectl.
#                 KIND_NODE_IMAGE=IMAGE selects kind's node image.
#   down          removes the local Kubernetes that an earlier run left
# MYSQL_VERSION=VERSION: run this MySQL release, for example 8.4.2. The local Kubernetes gets it with micromamba.
# KUBERNETES_FROM=source|FOLDER: compile the newest Kubernetes, or take the programs from that folder.
# REAL_MYSQLSH=PATH: on the local Kubernetes, use this MySQL Shell (its directory or program) instead of the stand-in.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
source "$PROJECT/scripts/demo-terminal.sh"
cd "$PROJECT"
# The demo drops a database and installs CRDs, so it must never reach the user's own cluster.
unset KUBECONFIG
export DEMO_LOG=$LOGS/demo.log

on_kind() {
  local kubeconfig
  # The plugin needs the packages.
  scripts/install-packages.sh
  source "$HERE/runtime.sh"
  kubeconfig=$(scripts/kind.sh up)
  trap 'remove_terminal; scripts/kind.sh down' EXIT
  trap 'exit 130' INT
  trap 'exit 143' TERM
  "$NODE_JS" scripts/demo.ts kubectl --kubeconfig "$kubeconfig"
  prepare_terminal "$(command -v kubectl)" "$kubeconfig"
  create_backup_claim /var/tmp
  show_terminal
  say "running; Ctrl-C stops it and deletes the kind cluster"
  while :; do sleep 2 & wait $!; done
}

case ${1:-} in
  down) remove_terminal && exec scripts/cluster.sh down ;;
  "" | kind) ;;
  *) sed -n '2,11s/^# //p' "$0" >&2 && exit 2 ;;
esac
command -v npm >/dev/null || die "npm is missing: install Node.js 20 or newer with npm"
if [ "${1:-}" = kind ]; then on_kind; fi
obstacle=$(local_cluster_obstacle)
[ -z "$obstacle" ] || die "the local Kubernetes needs root on Debian, but $obstacle.
With Docker, run the same demo on kind: ./scripts/demo.sh kind"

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
  kill -TERM -- "-$STEP" 2>/dev/null && wait "$STEP" || true
  remove_terminal
  say "stopping the cluster, which takes a few seconds"
  # In its own session, a second Ctrl-C cannot interrupt it.
  setsid --wait scripts/cluster.sh down && say "nothing is left running"
  exit "$1"
}
trap 'leave 130' INT
trap 'leave 143' TERM

LATER_SECONDS=60 step fixtures/kubernetes/prepare.sh 3 || leave 1
source "$HERE/runtime.sh"
export MYSQL_VERSION=${MYSQL_VERSION:-$(cat "$CACHE/images/mysql-server.version")}
step "$NODE_JS" scripts/demo.ts scripts/cluster.sh kubectl || leave 1
# From here on, a failed command ends the script.
trap 'leave 1' ERR
set -E
prepare_terminal "$ROOT/usr/bin/kubectl" "$RUN/kubeconfig"
# Each node mounts the cluster's folder at /cluster.
mkdir -m 777 "$RUN/demo-backups"
create_backup_claim /cluster/demo-backups
# The nodes cannot pull the example application's image, so Debian's server gets its name.
for node in node1 node2 node3; do
  scripts/cluster.sh on $node ctr -n k8s.io images tag "localhost/mysql-server:$(cat "$CACHE/images/mysql-server.version")" \
    "$(sed -n 's/^ *image: //p' deploy/examples/application/client.yaml)" >/dev/null
done
trap - ERR
show_terminal
say "running; Ctrl-C (or ./scripts/demo.sh down in another terminal) stops it and removes everything"
while [ -d "$RUN" ]; do sleep 2 & wait $!; done
say "another process has stopped the cluster"
