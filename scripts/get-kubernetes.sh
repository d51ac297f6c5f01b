#!/usr/bin/env bash
# Builds the programs of a Kubernetes cluster from their Go modules, once.
# fixtures/kubernetes/go.mod pins the versions, and go.sum verifies them. The last line of standard
# output is the directory that holds the programs; progress goes to standard error. `--print` prints
# the directory without building.
#
# It needs Go 1.26 or newer. If none is on the PATH, Debian unstable's is unpacked into the cache,
# which needs root. The build takes about 8 minutes on two cores and 2 on eight. It uses 4 GB for
# Go's build cache and 500 MB for the programs.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
source "$HERE/go.sh"

PROGRAMS=(kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy coredns)

# Prints the number of compiled packages every 15 seconds, while process $1 runs.
progress() {
  while kill -0 "$1" 2>/dev/null; do
    sleep 15 >/dev/null 2>&1 9>&- & wait $! || return 0
    say "  ... $(grep -c -v '^go: ' "$LOG" || true) packages compiled (about 2400 when nothing is cached)"
  done
}

build() {
  local go=$1 out=$2 version builder
  cd "$HERE"
  version=$("$go" list -m -f '{{.Version}}' k8s.io/kubernetes)
  say "building Kubernetes $version with $("$go" env GOVERSION): about 8 minutes on two cores, log in $LOG"
  CGO_ENABLED=0 "$go" build -v -trimpath -o "$out/" \
    -ldflags "-s -w -X k8s.io/component-base/version.gitVersion=$version" \
    k8s.io/kubernetes/cmd/{kube-apiserver,kube-controller-manager,kube-scheduler,kubelet,kube-proxy} ./coredns \
    >"$LOG" 2>&1 & builder=$!
  trap 'kill "$builder" 2>/dev/null; exit 130' INT TERM
  progress "$builder" & local reporter=$!
  wait "$builder" || { kill "$reporter" 2>/dev/null || true; die "go build failed, see the end of $LOG"; }
  kill "$reporter" 2>/dev/null || true
}

complete() { local p; for p in "${PROGRAMS[@]}"; do [ -x "$1/$p" ] || return 1; done; }

if [ "${1:-}" = --print ]; then echo "$BIN" && exit; fi
LOG=$CACHE/kubernetes.log
if ! complete "$BIN"; then
  locked kubernetes
  if ! complete "$BIN"; then
    go=$(provide_go)
    rm -rf "$CACHE"/making-kubernetes*
    out=$(mktemp -d "$CACHE/making-kubernetes-XXXX")
    build "$go" "$out"
    complete "$out" || die "go build did not produce every program, see $LOG"
    chmod 755 "$out" && rm -rf "$BIN" && mv "$out" "$BIN"
    say "Kubernetes programs ready: $(du -sh "$BIN" | cut -f 1)"
  fi
fi
echo "$BIN"
