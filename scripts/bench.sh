#!/usr/bin/env bash
# bench.sh NAME [FLAGS]: runs a benchmark, prints its tables, and exits 1 if a target is missed.
#
#   watch [--pods 10000] [--changes 20000] [--runs 5]
#       CPU and memory of listing and watching Pods, compared with client-go and
#       @kubernetes/client-node. Five runs take about half an hour.
#   operator [--clusters 100,1000] [--quiet 60] [--rate 20] [--seconds 30]
#       Memory, startup, idle cost and latency with many Clusters on an API server without nodes,
#       compared with --features=core and with MOCO's controller at the first number of Clusters.
#   switchover [--rows 1000000] [--only REGEXP]
#       The write outage when a switchover or a drain meets a long statement, a large rollback or
#       servers at max_connections. Three members without Pods; about 5 minutes.
#   cutover [--tables 10,5000] [--runs 5]
#       The write pause of a migration's cut-over. One member without a Pod; about 8 minutes.
#   large [--tables 20000] [--objects 650000] [--chunks-per-log 21600] [--delay-ms 50] [--runs 3]
#       The agents' peak memory, and the time until a new primary archives, with many tables and
#       an old archive on slow storage. Two members without Pods.
#   backup [--mb 200] [--times 10] [--minutes 60]
#       CPU, time and memory of a physical backup and restore, compared with mysqldump and zstd,
#       and the time to replay that many minutes of archived binary logs.
#   restore [--only storage|disk] [--mb 512] [--delay-ms 30] [--disk-mb 2000] [--mb-per-second 125]
#       Backup, restore and removal on slow storage, and a replay, compared with release 0.3.0. Then
#       the time and disk traffic of each phase on a throttled disk, with more data than the Job has
#       memory, compared with 0.5.0. That part takes 10 minutes, and needs cgroup v1.
#   sql [--runs 30] [--seconds 1] [--gib 3] [--rows 2400000] [--only REGEXP] [--try NAME=VALUE,...]
#       [--transaction-size-limit BYTES] [--before VERSION]
#       sysbench with our settings, a control, MOCO's and Percona's, without Pods. With --try, which
#       can be repeated, changes to our settings replace the peers. An hour, 20 GiB and 40 GB of disk.
#       --before compares only with that release's settings, without and with a cascading key.
#   undo [--rows 100000] [--runs 1] [--members 3] [--mistake "DELETE FROM orders"]
#       Time and memory of undo --apply for that many rows and ten times as many, and the errors of
#       a writer to another table. The members run without Pods.
#   verify [--rows 200000] [--runs 3] [--seconds 30] [--load 20]
#       Time and memory of comparing that many rows and ten times as many, and the throughput that
#       sysbench keeps meanwhile. Three members without Pods; about 10 minutes.
#
# The following take up to about 10 minutes each on a local three-node cluster named PREFIX
# (default: bench). A running cluster is reused. It is kept after an error or with KEEP_CLUSTER=1.
# With --before VERSION|COMMIT, failover, handover, outage and rolling first run with that operator.
#
#   failover [--runs 6]    write outage after SIGKILL of the primary's mysqld, and the delay of the
#                          role labels and the Service; each run has a plain crash, and two crashes
#                          with clients that block the secondaries; --lost-dns 50,100 replaces those two
#                          with crashes while these percentages of the members' DNS queries are lost
#   handover [--runs 20]   write outage when the primary's Pod is deleted or its node is drained;
#                          --made-by 0.2.0 (a version or a commit) deletes that release's Pods
#                          after an agent upgrade
#   outage [--runs 10]     recovery time after SIGKILL of every mysqld, compared with manual recovery
#   cluster [--runs 3]     time from kubectl apply to Ready, compared with manual setup
#   rolling [--runs 10]    write outage during each kind of rolling restart
#   pools [--runs 20] [--restarts 3] [--rate 200] [--before VERSION|COMMIT] [--only REGEXP]
#                          errors that connection pools see in switchovers and rolling restarts,
#                          compared with that operator; 15 minutes for each operator. The target
#                          is a tenth of the errors of e22bd807
#   join [--seconds 240] [--before VERSION|COMMIT]
#                          the write rate while a second member clones the primary, compared with
#                          that operator
#   rejoin [--runs 1] [--before VERSION|COMMIT]
#                          time until a deleted Pod is ONLINE under a saturated primary
#   dump [--runs 3]        import and export beside mysql and mysqldump, and their memory
#   snapshots [--mb 1000] [--mb-per-second 125]
#                          backup, restore and undo from a volume snapshot, with that much data and
#                          ten times as much, compared with an upload; half an hour, cgroup v1
#   users [--runs 20]      time until a new User can log in, with 5 Users and with 500
#   agent [--before VERSION|COMMIT]
#                          CPU and memory of idle agents
#   sql-overhead [--runs 8] [--seconds 10] [--restarts 1]
#                          the throughput that the archive costs, beside a control, and the
#                          throughput after a rolling restart
#   replica [--runs 3] [--seconds 30] [--members 3] [--percent 50,...] [--method Clone]
#                          a standby's lag behind a plain MySQL 8.4 under half its maximum write load;
#                          the standby runs the default version, or 8.4 if it is a clone
#
# test/e2e/long/migration.test.ts and sites.test.ts print the write pause of a cut-over and of a site
# switchover. The target for both is 5 s.
#
# The compared programs are built or installed into the cache once. All benchmarks need root on
# Debian and an otherwise idle machine: a shared CPU distorts CPU times too.
set -euo pipefail
# The figures must not depend on whether micromamba is installed.
export KUBERNETES_FROM=${KUBERNETES_FROM:-source}
export PREFIX=${PREFIX:-bench}
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
source "$HERE/go.sh"
source "$PROJECT/fixtures/toolchains.sh"
BENCH=$PROJECT/scripts/bench
CLIENT_NODE_VERSION=2.0.3

# Builds the Go program named $1 from the folder $2 (default: bench/$1); prints its path.
go_program() {
  local name=$1 folder=${2:-$BENCH/$1} out go
  out=$CACHE/bench-$name-$(key_of "$folder"/{go.mod,go.sum,main.go})-$CPU
  if [ ! -x "$out" ]; then
    go=$(provide_go)
    say "building $name: 2 to 4 minutes on two cores"
    (cd "$folder" && CGO_ENABLED=0 "$go" build -trimpath -ldflags "-s -w" -o "$out.$$" . >&2) ||
      die "go build of $folder failed"
    mv "$out.$$" "$out"
  fi
  echo "$out"
}

# Builds MOCO's controller and writes its CRDs to a file next to it. Prints the program's path.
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

# Downloads HikariCP and Connector/J, and compiles their application; prints the folder.
hikari() {
  local source=$PROJECT/fixtures/pools/hikari out
  out=$CACHE/bench-hikari-$(key_of "$source"/{pom.xml,Application.java})
  need_programs mvn:maven
  if [ ! -d "$out" ]; then
    rm -rf "$out.$$"
    mvn -q -B -f "$source/pom.xml" dependency:copy-dependencies -DoutputDirectory="$out.$$" >&2 &&
      javac --release 25 -cp "$out.$$/*" -d "$out.$$" "$source/Application.java" ||
      die "the build of $source failed"
    mv "$out.$$" "$out"
  fi
  echo "$out"
}

# Runs a benchmark on the local cluster, which is created and removed if it is not running yet.
on_cluster() {
  local name=$1
  shift
  cd "$PROJECT"
  need_root
  if [ ! -e "$RUN/kubeconfig" ]; then
    end() {
      [ $? -le 1 ] || die "the cluster is kept for inspection (PREFIX=$PREFIX scripts/cluster.sh kubectl ...), then: PREFIX=$PREFIX scripts/cluster.sh down"
      scripts/cluster.sh down
    }
    [ -n "${KEEP_CLUSTER:-}" ] || trap end EXIT
    fixtures/kubernetes/prepare.sh 3
  fi
  "$PROJECT/node_modules/.bin/node" "$BENCH/$name.ts" "$@"
}

case ${1:-} in
  agent | cluster | dump | failover | handover | join | outage | pools | rejoin | replica | rolling | snapshots | sql | sql-overhead | users | backup | cutover | large | operator | restore | switchover | undo | verify | watch) ;;
  *) sed -n '1d; /^#/!q; p' "$0" && exit 2 ;;
esac
"$PROJECT/scripts/install-packages.sh"
case $1 in
  agent | cluster | dump | failover | handover | join | outage | rejoin | replica | rolling | snapshots | sql-overhead | users)
    on_cluster "$@"
    exit ;;
  pools)
    mkdir -p "$CACHE"
    go_pool=$(go_program pools "$PROJECT/fixtures/pools/go")
    use_java
    java_pool=$(hikari)
    on_cluster "$@" --go "$go_pool" --hikari "$java_pool"
    exit ;;
  backup) need_programs zstd:zstd ;;
  sql | verify) need_programs sysbench:sysbench ;;
esac
name=$1
shift
"$HERE/root.sh" >/dev/null
[[ $name =~ ^(backup|restore|sql|undo|verify)$ ]] || "$PROJECT/scripts/get-kubernetes.sh" >/dev/null
if [ "$name" = watch ]; then
  mkdir -p "$CACHE"
  peer_go=$(go_program client-go)
  peer_node=$(client_node)
  set -- --client-go "$peer_go" --client-node "$peer_node" "$@"
fi
if [ "$name" = operator ]; then
  mkdir -p "$CACHE"
  peer=$(moco)
  set -- --moco "$peer" "$@"
fi
exec "$PROJECT/node_modules/.bin/node" "$BENCH/$name.ts" "$@"
