#!/usr/bin/env bash
# Provides the programs of a Kubernetes cluster, and says which version they are. The last line of
# standard output is their folder; progress goes to standard error. `--print` only prints the folder.
#
# KUBERNETES_FROM selects the programs:
#   conda-forge   the default: the versions in fixtures/kubernetes/paths.sh. Without micromamba, or if
#                 the download fails, the programs are built from source instead.
#   source        the newest release, built from the Go modules that fixtures/kubernetes/go.mod pins
#   FOLDER        the programs in that folder, such as kubernetes/server/bin of an official release.
#                 If it has no coredns, only that program is downloaded or built.
#
# A build needs Go 1.27 or newer. If none is on the PATH, Debian unstable's is unpacked into the cache,
# which needs root. It uses 4 GB for Go's build cache and 500 MB for the programs.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
source "$HERE/go.sh"

PROGRAMS=(kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy)
FROM=${KUBERNETES_FROM:-conda-forge}
BUILD_LOG=$CACHE/kubernetes.log
DOWNLOAD_LOG=$CACHE/kubernetes-download.log
FAILED_DOWNLOAD_LOG=$CACHE/kubernetes-download-failed.log

# missing_in FOLDER PROGRAM...: prints those that the folder lacks.
missing_in() {
  local folder=$1 program
  shift
  for program; do [ -x "$folder/$program" ] || printf ' %s' "$program"; done
}

is_complete() { [ -z "$(missing_in "$BIN" "${PROGRAMS[@]}")" ] && [ -x "$COREDNS" ]; }

# Once the fallback is built, a failed download is not tried again for an hour.
should_download() {
  [ "$FROM" != source ] && [ ! -d "$DOWNLOADED" ] && command -v micromamba >/dev/null || return 1
  is_complete || return 0
  [ "$FROM" = conda-forge ] && [ -z "$(find "$FAILED_DOWNLOAD_LOG" -mmin -60 2>/dev/null)" ]
}

# The programs need only the C library, so they work outside the environment that installs them.
download() {
  local work=$CACHE/making-kubernetes-download
  say "downloading $CONDA_PACKAGES from conda-forge"
  if timeout --foreground 600 micromamba create -y --no-deps --root-prefix "$work/mamba" -p "$work/env" \
    --override-channels -c conda-forge $CONDA_PACKAGES >"$DOWNLOAD_LOG" 2>&1 9>&- &&
    [ -z "$(missing_in "$work/env/bin" "${PROGRAMS[@]}" coredns)" ]; then
    mv "$work/env/bin" "$DOWNLOADED"
  else
    mv "$DOWNLOAD_LOG" "$FAILED_DOWNLOAD_LOG"
    warn "the download from conda-forge failed, so Kubernetes comes from source. The log is $FAILED_DOWNLOAD_LOG"
  fi
  rm -rf "$work"
}

# report_build PID PACKAGES: reports the share of compiled packages while the process runs.
report_build() {
  while kill -0 "$1" 2>/dev/null; do
    sleep 15 >/dev/null 2>&1 9>&- & wait $! || return 0
    say "compiled $(grep -c -v '^go: ' "$BUILD_LOG" || true) of at most $2 packages"
  done
}

# build FOLDER PACKAGE...
build() {
  local folder=$1 out=$CACHE/making-kubernetes go version count builder reporter
  shift
  go=$(provide_go)
  cd "$HERE"
  export CGO_ENABLED=0
  say "downloading Go modules; the build's log is $BUILD_LOG"
  { version=$("$go" list -m -f '{{.Version}}' k8s.io/kubernetes) && count=$("$go" list -deps "$@" | wc -l); } 2>"$BUILD_LOG" ||
    die_with_log "Go could not download the modules" "$BUILD_LOG"
  say "building ${*##*/} with $("$go" env GOVERSION)"
  "$go" build -v -trimpath -o "$out/" -ldflags "-s -w -X k8s.io/component-base/version.gitVersion=$version" "$@" \
    >>"$BUILD_LOG" 2>&1 & builder=$!
  trap 'kill "$builder" 2>/dev/null; exit 130' INT TERM
  report_build "$builder" "$count" & reporter=$!
  wait "$builder" || { kill "$reporter" 2>/dev/null || true; die_with_log "go build failed" "$BUILD_LOG"; }
  kill "$reporter" 2>/dev/null || true
  chmod 755 "$out" && rm -rf "$folder" && mv "$out" "$folder"
}

describe() {
  local version origin="the folder $BIN"
  version=$("$BIN/kube-scheduler" --version 2>&1) || die "$BIN/kube-scheduler does not run on this machine: $version"
  case $BIN in "$DOWNLOADED") origin=conda-forge ;; "$BUILT") origin=source ;; esac
  say "$version, from $origin"
}

if [ "${1:-}" = --print ]; then
  if [ "$FROM" = conda-forge ] && should_download; then echo "$DOWNLOADED"; else echo "$BIN"; fi
  exit
fi
if [[ $FROM = /* ]]; then
  [ -d "$FROM" ] || die "KUBERNETES_FROM must be conda-forge, source or a folder, and $FROM is no folder"
  missing=$(missing_in "$FROM" "${PROGRAMS[@]}")
  [ -z "$missing" ] || die "KUBERNETES_FROM names the folder $FROM, which lacks these executable files:$missing"
fi
if should_download || ! is_complete; then
  locked kubernetes
  rm -rf "$CACHE"/making-kubernetes*
  locate_kubernetes
  if should_download; then download && locate_kubernetes; fi
  if [ "$BIN" = "$BUILT" ] && ! is_complete; then
    if [ "$FROM" = conda-forge ] && ! command -v micromamba >/dev/null; then
      warn "micromamba is not on the PATH, so Kubernetes comes from source"
    fi
    warn "compiling Kubernetes usually takes 15 minutes on two cores, and is needed only once"
    build "$BUILT" "${PROGRAMS[@]/#/k8s.io/kubernetes/cmd/}" ./coredns
  elif ! is_complete; then
    build "$BUILT-coredns" ./coredns
  fi
  locate_kubernetes
  is_complete || die "$BIN is incomplete: delete it and try again"
fi
describe
echo "$BIN"
