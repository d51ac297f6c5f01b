#!/usr/bin/env bash
# test.sh [SUITE|LEVEL|LEVEL:PART...]: installs what the tests need, and runs them.
#   no argument   the default suite: `npm test`, real servers and one Cluster's life
#   full          the other tests that a release must pass
#   changed       as the only argument: the parts of `full` that CI runs for the latest commits
#   long          more seeds, longer faults and the manual's commands
# test/README.md lists the levels. The output ends with the slowest files and "N passed, N failed,
# N flaky". The script fails if a test failed.
# The default suite and `changed` take Kubernetes from conda-forge. The others build the newest release.
# KUBERNETES_FROM overrides that: see get-kubernetes.sh.
#
# Real servers need root on Debian. Elsewhere the default suite runs only its portable part.
set -euo pipefail
cd "$(dirname "$0")/.."
source fixtures/kubernetes/paths.sh
source fixtures/kubernetes/say.sh

scripts/install-packages.sh
export PATH=$PWD/node_modules/.bin:$PATH

obstacle=$(local_cluster_obstacle)
if [ $# -eq 0 ] && [ -n "$obstacle" ]; then
  status=0
  node scripts/test.ts portable deno || status=$?
  cat <<END

LEFT OUT, because $obstacle:
  - the tests with a real API server and real mysqld
  - one Cluster's life on Kubernetes
Run this script as root on Debian for both. With Docker, ./scripts/kind.sh test runs the Cluster's life.
END
  exit $status
fi

is_named() { printf '%s\n' "${NAMES[@]}" | grep -qxE "($1)(:.*)?"; }
NAMES=("${@:-default}")
with_servers='default|full|changed|long|contract|runtimes|integration|operator'
[ -n "${E2E_KUBECONFIG:-}" ] || with_servers+='|e2e'
if is_named "$with_servers" && [ -n "$obstacle" ]; then die "these tests run real servers, but $obstacle"; fi
if is_named 'full|changed|long' && ! command -v micromamba >/dev/null; then
  die "full, changed and long need micromamba on the PATH, to install Helm, rclone and older MySQL releases from conda-forge"
fi
if is_named long; then source fixtures/toolchains.sh && use_python && use_java; fi
exec node scripts/test.ts "$@"
