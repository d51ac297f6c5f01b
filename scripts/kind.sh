#!/usr/bin/env bash
# kind.sh COMMAND: runs the operator on a kind cluster named mysql-operator, with images that Docker
# builds from deploy/Dockerfile and with the official MySQL image. It needs Docker, kind and kubectl.
#   up     creates the cluster, installs the operator, and prints the path of its kubeconfig
#   down   deletes the cluster
#   test   creates the cluster, runs one Cluster's life on it (or the files of E2E), and deletes it
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
cd "$PROJECT"

NAME=mysql-operator
# The cluster has a kubeconfig of its own, so that the user's current context stays as it is.
mkdir -p "$CACHE"
export KUBECONFIG=$CACHE/kind-kubeconfig

check_prerequisites() {
  local program
  for program in docker kind kubectl node; do
    command -v $program >/dev/null || die "$program is not on the PATH; see deploy/docs/kind.md"
  done
  docker info >/dev/null 2>&1 || die "Docker does not answer \"docker info\": start it, or give this user access to it"
}

down() { kind delete cluster --name $NAME >&2; }

# Leaves a trap that deletes the cluster when the script exits.
up() {
  local version
  if kind get clusters 2>/dev/null | grep -qx $NAME; then
    die "the kind cluster $NAME exists already: delete it with ./scripts/kind.sh down"
  fi
  version=$(node -p 'require("./package.json").version')
  say "1/3  images"
  docker build -f deploy/Dockerfile -t "mysql-operator:$version" .
  docker build -f deploy/Dockerfile --target operator -t "mysql-operator-minimal:$version" .
  say "2/3  the kind cluster $NAME"
  trap down EXIT
  trap 'exit 130' INT TERM
  kind create cluster --name $NAME --wait 5m
  kind load docker-image --name $NAME "mysql-operator:$version" "mysql-operator-minimal:$version"
  say "3/3  the operator: kubectl apply -k deploy/install"
  kubectl apply -f deploy/crds/mysqlbackups.yaml >/dev/null
  kubectl apply -k deploy/install >/dev/null
  kubectl wait --for=condition=Established crd --all --timeout=60s >/dev/null
  kubectl -n mysql-cluster-operator rollout status deployment/mysql-operator --timeout=180s
}

case ${1:-} in
  up)
    check_prerequisites
    up >&2
    trap - EXIT
    echo "$KUBECONFIG"
    ;;
  down) check_prerequisites && down ;;
  test)
    check_prerequisites
    up
    E2E_KUBECONFIG=$KUBECONFIG E2E=${E2E:-test/e2e/life.test.ts} scripts/test.sh e2e
    ;;
  *) sed -n '2,6s/^# //p' "$0" >&2 && exit 2 ;;
esac
