#!/usr/bin/env bash
# bench.sh NAME [FLAGS]: measures side by side with others, prints tables and exits 1 when a bar is missed.
#
#   watch [--pods 10000] [--changes 20000] [--runs 5]
#       list and watch of Pods of a real API server: CPU and memory beside client-go, kube-rs and
#       @kubernetes/client-node
#   failover [--runs 20]   SIGKILL of the primary's mysqld under load: no acknowledged row for how long, and how long
#                          labels and Service are behind the group
#   handover [--runs 20]   the primary's Pod deleted, and its node drained, in turn: no acknowledged row for how long;
#                          with --made-by 696730c, 9 deletions of Pods that this release made and whose agents were upgraded
#   outage [--runs 10]     SIGKILL of every mysqld at once: how long until all are ONLINE, and in turn started by hand
#   cluster [--runs 3]     kubectl apply to Ready, and in turn the same Pods formed by hand
#   rolling [--runs 10]    each kind of change that restarts the members: no acknowledged row for how long
#       each on a three-node cluster of its own (PREFIX, default bench; one that runs is used, KEEP_CLUSTER=1 leaves it)
#       with acknowledged rows counted on every member at the end; about 10 minutes each. If one cannot go on, the
#       cluster is left for a look
#
#   switchover [--rows 1000000] [--only REGEXP]   three members without Pods: no acknowledged row for how long when a requested switchover
#       or a drain meets a long statement, a rollback of that many rows, or full servers; about 5 minutes
#   agent   what the agents of a Cluster that nobody uses cost in a minute
#   operator [--clusters 100,1000] [--quiet 60] [--rate 20] [--seconds 30]
#       many Clusters on a real API server without nodes: memory, start, a quiet minute, and so many changes a second, beside
#       the controller of MOCO
#
#   backup [--mb 200] [--times 10] [--minutes 60]   a physical backup and restore beside mysqldump with zstd: CPU, time
#       and memory; and the replay of that many minutes of archived writes
#
# What watch compares with is built or installed into the cache, once. Needs what contract tests need (root on
# Debian for etcd and kube-apiserver), and nothing else that works on the machine: wall times are not compared,
# but a processor that two programs share is slower for both. Five full runs take about half an hour.
set -euo pipefail
export PREFIX=${PREFIX:-bench}
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
source "$HERE/go.sh"
BENCH=$PROJECT/scripts/bench
CLIENT_NODE_VERSION=2.0.1

# Builds the Go program in bench/$1; prints its path.
go_program() {
  local name=$1 out go
  out=$CACHE/bench-$name-$(key_of "$BENCH/$name"/{go.mod,go.sum,main.go})-$CPU
  if [ ! -x "$out" ]; then
    go=$(provide_go)
    say "building $name: 2 to 4 minutes on two cores"
    (cd "$BENCH/$name" && CGO_ENABLED=0 "$go" build -trimpath -ldflags "-s -w" -o "$out.$$" . >&2) ||
      die "go build of $BENCH/$name failed"
    mv "$out.$$" "$out"
  fi
  echo "$out"
}

# Builds the controller of MOCO, and puts its CRDs into a file beside it; prints the program's path.
moco() {
  local out go crds
  out=$(go_program moco)
  crds=$out.crds.yaml
  if [ ! -e "$crds" ]; then
    go=$(provide_go)
    (cd "$BENCH/moco" && "$go" mod download github.com/cybozu-go/moco &&
      cat "$("$go" list -m -f '{{.Dir}}' github.com/cybozu-go/moco)"/config/crd/bases/*.yaml >"$crds.$$") ||
      die "no CRDs in the Go module github.com/cybozu-go/moco"
    mv "$crds.$$" "$crds"
  fi
  echo "$out"
}

# Builds the kube-rs program; prints its path.
kube_rs() {
  local out
  out=$CACHE/bench-kube-rs-$(key_of "$BENCH"/kube-rs/{Cargo.toml,Cargo.lock,src/main.rs})-$CPU
  if [ ! -x "$out" ]; then
    command -v cargo >/dev/null || die "the kube-rs program needs Rust 1.85 or newer: https://rustup.rs"
    say "building the kube-rs program: about 5 minutes on two cores"
    CARGO_TARGET_DIR=$out.target cargo build --quiet --release --locked --manifest-path "$BENCH/kube-rs/Cargo.toml" >&2 ||
      die "cargo build of $BENCH/kube-rs failed"
    mv "$out.target/release/bench-kube-rs" "$out"
    rm -rf "$out.target"
  fi
  echo "$out"
}

# Installs @kubernetes/client-node; prints the folder.
client_node() {
  local out=$CACHE/bench-client-node-$CLIENT_NODE_VERSION
  if [ ! -d "$out" ]; then
    say "installing @kubernetes/client-node $CLIENT_NODE_VERSION"
    rm -rf "$out.$$"
    npm install --prefix "$out.$$" --ignore-scripts --no-audit --no-fund --loglevel=error \
      "@kubernetes/client-node@$CLIENT_NODE_VERSION" >&2 || die "npm could not install it"
    mv "$out.$$" "$out"
  fi
  echo "$out"
}

# A bench of a whole Cluster, on a running local cluster or one for it alone.
on_cluster() {
  local name=$1
  shift
  cd "$PROJECT"
  need_root
  if [ ! -e "$RUN/kubeconfig" ]; then
    end() {
      [ $? -le 1 ] || die "the cluster is left for a look (PREFIX=$PREFIX scripts/cluster.sh kubectl ...), then: PREFIX=$PREFIX scripts/cluster.sh down"
      scripts/cluster.sh down
    }
    [ -n "${KEEP_CLUSTER:-}" ] || trap end EXIT
    fixtures/kubernetes/prepare.sh 3
  fi
  "$PROJECT/node_modules/.bin/node" "$BENCH/$name.ts" "$@"
}

case ${1:-} in
  agent | cluster | failover | handover | outage | rolling | backup | operator | switchover | watch) ;;
  *) sed -n '2,27p' "$0" && exit 2 ;;
esac
"$PROJECT/scripts/install-packages.sh"
case $1 in
  agent | cluster | failover | handover | outage | rolling)
    on_cluster "$@"
    exit ;;
  backup) need_programs zstd:zstd ;;
esac
name=$1
shift
"$HERE/root.sh" >/dev/null
[ "$name" = backup ] || "$PROJECT/scripts/get-kubernetes.sh" >/dev/null
if [ "$name" = watch ]; then
  mkdir -p "$CACHE"
  peer_go=$(go_program client-go)
  peer_rs=$(kube_rs)
  peer_node=$(client_node)
  set -- --client-go "$peer_go" --kube-rs "$peer_rs" --client-node "$peer_node" "$@"
fi
if [ "$name" = operator ]; then
  mkdir -p "$CACHE"
  peer=$(moco)
  set -- --moco "$peer" "$@"
fi
exec "$PROJECT/node_modules/.bin/node" "$BENCH/$name.ts" "$@"
