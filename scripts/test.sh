#!/usr/bin/env bash
# test.sh [LEVEL...]: sets up what the named levels need (all of them but `long` when none is named) and runs them; a wrong name
# prints them all. Ends with the slowest files and "N passed, N failed, N flaky", and fails when one failed.
#
# contract, runtimes, integration, operator, e2e and long need root on Debian: they run real servers, and a real cluster.
set -euo pipefail
cd "$(dirname "$0")/.."
source fixtures/kubernetes/paths.sh
source fixtures/kubernetes/say.sh

scripts/install-packages.sh
export PATH=$PWD/node_modules/.bin:$PATH
if [ $# -eq 0 ] || printf '%s\n' "$@" | grep -qxE 'contract|runtimes|integration|operator|e2e|long'; then need_root; fi
exec node scripts/test.ts "$@"
