#!/usr/bin/env bash
# Runs a real Kubernetes on this machine without Docker: the control plane and the nodes are
# ordinary processes in network namespaces. Call it without arguments to list its commands. It needs
# root. Its programs are built or downloaded once, into the cache. fixtures/kubernetes/README.md
# explains how it works.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"

# Prints a node's process id. The recorded start time detects an id that has been reused.
pid_of() {
  local pid started
  read -r pid started 2>/dev/null <"$RUN/pid/$1" || die "there is no node \"$1\" in the cluster \"$PREFIX\""
  [ "$(cut -d ' ' -f 22 "/proc/$pid/stat" 2>/dev/null)" = "$started" ] || die "$1 is switched off"
  echo "$pid"
}

case ${1:-} in
  kubectl)
    shift
    exec "$ROOT/usr/bin/kubectl" --kubeconfig "$RUN/kubeconfig" "$@" ;;
  kubeconfig)
    [ -e "$RUN/kubeconfig" ] || die "no cluster \"$PREFIX\" is running: start it with \"cluster.sh up\""
    echo "$RUN/kubeconfig" && exit ;;
  on)
    [ $# -ge 3 ] || die "usage: cluster.sh on NODE COMMAND..."
    pid=$(pid_of "$2")
    shift 2
    cd / && exec nsenter -t "$pid" -m -n -p -u -i "$@" ;;
esac

need_root
need_programs "${CLUSTER_PROGRAMS[@]}"
source "$HERE/runtime.sh"
if [[ ${1:-} = up || ${1:-} = preload ]]; then "$HERE/root.sh" >/dev/null; fi
if [ "${1:-}" = up ]; then
  "$PROJECT/scripts/get-kubernetes.sh" >/dev/null
  # Without the CRDs, the cluster starts with a warning.
  "$HERE/snapshot-crds/get.sh" || true
fi
mkdir -p "$CACHE/run"
case ${1:-} in
  # Only one `up` or `down` runs at a time. The processes that keep running do not inherit the lock.
  up | down) exec flock -o -w 600 "$CACHE/run/.$PREFIX.lock" "$NODE_JS" "$HERE/cluster.ts" "$@" ;;
  *) exec "$NODE_JS" "$HERE/cluster.ts" "$@" ;;
esac
