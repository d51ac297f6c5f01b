#!/usr/bin/env bash
# kind.sh COMMAND: runs the operator on a kind cluster named mysql-operator, with images that Docker
# builds from deploy/Dockerfile and with the official MySQL image. It needs Docker, kind and kubectl.
#   up     creates the cluster, installs the operator, and prints the path of its kubeconfig
#   down   deletes the cluster
#   test   creates the cluster, runs one Cluster's life on it (or the files of E2E), and deletes it
# KIND_NODE_IMAGE=IMAGE: kind's node image, which selects the version of Kubernetes.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
source "$PROJECT/scripts/images.sh"

NAME=mysql-operator
# The cluster has a kubeconfig of its own, so that the user's current context stays as it is.
mkdir -p "$CACHE"
export KUBECONFIG=$CACHE/kind-kubeconfig

check_prerequisites() {
  local program
  for program in docker kind kubectl node; do
    command -v $program >/dev/null || die "$program is not on the PATH; see deploy/docs/kind.md"
  done
  need_docker
}

down() { kind delete cluster --name $NAME >&2; }

# Leaves a trap that deletes the cluster when the script exits.
up() {
  if kind get clusters 2>/dev/null | grep -qx $NAME; then
    die "the kind cluster $NAME exists already: delete it with ./scripts/kind.sh down"
  fi
  say "1/3  images"
  build_images "mysql-operator:$VERSION" "mysql-operator-minimal:$VERSION"
  say "2/3  the kind cluster $NAME"
  trap down EXIT
  trap 'exit 130' INT TERM
  kind create cluster --name $NAME --wait 5m ${KIND_NODE_IMAGE:+--image "$KIND_NODE_IMAGE"}
  kind load docker-image --name $NAME "mysql-operator:$VERSION" "mysql-operator-minimal:$VERSION"
  say "3/3  the operator: kubectl apply -k deploy/install"
  kubectl apply -f deploy/crds/mysqlbackups.yaml >/dev/null
  kubectl apply -k deploy/install >/dev/null
  kubectl wait --for=condition=Established crd --all --timeout=60s >/dev/null
  kubectl -n "$OPERATOR_NAMESPACE" rollout status deployment/mysql-operator --timeout=180s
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
  *) sed -n '2,7s/^# //p' "$0" >&2 && exit 2 ;;
esac
