#!/usr/bin/env bash
# run-suite.sh ARGUMENT...: runs scripts/test.sh in a Debian container on a GitHub runner, with the
# runner's micromamba. A job with `container:` could not change the host's AppArmor profiles first.
set -euo pipefail
cd "$(dirname "$0")/.."

micromamba=$(command -v micromamba) || { echo "micromamba is not on the PATH" >&2 && exit 1; }
.github/unconfine-mysqld.sh

# The local Kubernetes needs root, the host's cgroups, and a cache that is not on an overlay file
# system. The checkout belongs to the runner's user, so Git refuses it to root by default.
exec docker run --rm --privileged --cgroupns=host --init \
  --volume "$PWD:/checkout" --workdir /checkout \
  --volume /mnt/cache:/cache --env MYSQL_OPERATOR_CACHE=/cache \
  --volume "$micromamba:/usr/local/bin/micromamba:ro" --env CI \
  node:26-bookworm \
  sh -c 'git config --system --add safe.directory "*" && exec scripts/test.sh "$@"' sh "$@"
