#!/usr/bin/env bash
# chaos.sh [SEED [FAULTS | MINUTESm [PATTERN]]]: injects seeded faults, one or two at a time, into a separate
# three-node cluster while clients write. It prints how many rows were acknowledged, lost and
# duplicated, and for each kind of fault the longest write outage and the recovery time. It fails if
# a row is lost or duplicated, if the Cluster does not become healthy after a fault and serve the
# careless clients of test/e2e/careless again, if a read through a read Service is more than 15 s
# older than the lag limit of 10 s, if the status says "Writes work" after 30 s in which no new client
# could write, or if `kubectl mysql verify` does not end with Equal. The clocks of the servers and the
# operator are minutes apart throughout, which needs GCC 14 or newer.
# By default every kind of fault is injected once. PATTERN selects kinds by name (chaos/schedule.ts).
# The cluster is kept after a failure, or with KEEP_CLUSTER=1. PREFIX names it (default: chaos).
set -euo pipefail
cd "$(dirname "$0")/.."
export PREFIX=${PREFIX:-chaos} KUBERNETES_FROM=${KUBERNETES_FROM:-source}
source fixtures/kubernetes/paths.sh
source "$HERE/say.sh"
need_root
if [ ! -e "$RUN/kubeconfig" ]; then
  end() {
    [ $? -eq 0 ] || die "the cluster is kept for inspection (PREFIX=$PREFIX scripts/cluster.sh kubectl ...), then: PREFIX=$PREFIX scripts/cluster.sh down"
    scripts/cluster.sh down
  }
  [ -n "${KEEP_CLUSTER:-}" ] || trap end EXIT
  fixtures/kubernetes/prepare.sh 3
fi
export PATH=$PWD/node_modules/.bin:$PATH
node scripts/chaos/main.ts "$@"
