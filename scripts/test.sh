#!/usr/bin/env bash
# test.sh [LEVEL...]: sets up what the named levels need, and runs them. The default is every level
# except `long`; an unknown name prints the list. The output ends with the slowest files and "N
# passed, N failed, N flaky". The script fails if a test failed.
#
# The levels contract, runtimes, integration, operator, e2e and long need root on Debian, because
# they run real servers and a real cluster.
set -euo pipefail
cd "$(dirname "$0")/.."
source fixtures/kubernetes/paths.sh
source fixtures/kubernetes/say.sh

scripts/install-packages.sh
export PATH=$PWD/node_modules/.bin:$PATH
if [ $# -eq 0 ] || printf '%s\n' "$@" | grep -qxE 'contract|runtimes|integration|operator|e2e|long'; then need_root; fi
exec node scripts/test.ts "$@"
