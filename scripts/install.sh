#!/usr/bin/env bash
# install.sh [--core NAMESPACE] REGISTRY: installs the operator into kubectl's current cluster, with the
# images that push-images.sh pushed to REGISTRY, and waits until it runs. It applies the Backup CRD and a
# temporary copy of deploy/install. It also upgrades an installation that it made, but no other.
# --core NAMESPACE: applies deploy/core instead, with no optional feature, for the Clusters of one namespace.
# TIMEOUT=DURATION: how long it waits for the operator (default 5m).
set -euo pipefail
usage() { sed -n '2,6s/^# //p' "$0" >&2; exit 2; }
registry= watched=
while [ $# -gt 0 ]; do
  case $1 in
    --core=*) set -- --core "${1#*=}" "${@:2}" ;;
    --core) [[ -z $watched && -n ${2:-} ]] || usage; watched=$2; shift 2 ;;
    *) [[ -z $registry && $1 != -* ]] || usage; registry=$1; shift ;;
  esac
done
[ -n "$registry" ] || usage
source "$(dirname "${BASH_SOURCE[0]}")/images.sh"

NAMESPACE=mysql-cluster-operator
MANUAL=deploy/docs/install-variants.md
# `kubectl apply` of any other entry point removes this annotation from the Deployment.
INSTALLED_BY="scripts/install.sh${watched:+ --core $watched}"
TIMEOUT=${TIMEOUT:-5m}

get() { kubectl get --request-timeout=30s "$@" || die "kubectl could not read $1, see above. Nothing was changed"; }

refuse_other_installations() {
  local kind found namespace installer
  kind=$(get crd mysqlbackups.mysql.oracle.com --ignore-not-found -o 'jsonpath={.spec.names.kind}')
  [[ $kind != MySQLBackup || -n $watched ]] ||
    die "Oracle's operator is installed here, and has a CRD of the same name as ours. Nothing was changed: see $MANUAL#beside-oracles-operator"
  # Oracle's Deployment has another selector.
  found=$(get deployments --all-namespaces -o "jsonpath={range .items[?(@.spec.selector.matchLabels.app\.kubernetes\.io/name=='mysql-operator')]}{.metadata.namespace} {.metadata.annotations.installed-by}{'\n'}{end}")
  while read -r namespace installer; do
    [[ -n $namespace && "$namespace $installer" != "$NAMESPACE $INSTALLED_BY" ]] || continue
    # Applying one over the other would leave the earlier permissions in place.
    [[ $installer != scripts/install.sh* ]] ||
      die "the operator was installed with \"$installer REGISTRY\". Nothing was changed: upgrade it with that command, or see $MANUAL#switch-to-or-from-the-core"
    die "the namespace $namespace has an operator that this script did not install. Nothing was changed: see deploy/docs/upgrade.md#upgrade-the-operator or deploy/docs/install.md#uninstall"
  done <<<"$found"
}

# The operator would only report such a Cluster (src/controllers/older-release.ts).
refuse_older_clusters() {
  local scope=--all-namespaces label=v1alpha1\\.mysql\\.oracle\\.com sets pods older
  [ -z "$watched" ] || scope=--namespace=$watched
  sets=$(get statefulsets "$scope" -l "${label//\\/}/cluster" -o "jsonpath={range .items[?(@.status.replicas>0)]}{.metadata.namespace}/{.metadata.name} {.metadata.labels.$label/version}{'\n'}{end}")
  pods=$(get pods "$scope" -l "${label//\\/}/cluster,statefulset.kubernetes.io/pod-name" -o "jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.labels.$label/cluster} {.spec.containers[?(@.name=='mysql')].volumeMounts[*].mountPath}{'\n'}{end}")
  older=$({ awk '$2 ~ /^0\.[0-5]\./ { print $1 }' <<<"$sets"; awk 'NF > 1 && !/ \/etc\/hosts\/*( |$)/ { print $1 }' <<<"$pods"; } | sort -u | xargs)
  [ -z "$older" ] ||
    die "a release before 0.6.0 created the Pods of these Clusters: $older. Nothing was changed: see deploy/docs/upgrade.md#clusters-of-earlier-releases"
}

render() {
  copy_deploy "$work"
  cat >"$work/kustomization.yaml" <<END
resources: [$base]
patches:
  - target: { kind: Deployment, name: mysql-operator }
    patch: |
      { apiVersion: apps/v1, kind: Deployment, metadata: { name: any, annotations: { installed-by: $INSTALLED_BY } } }
END
  [ -z "$watched" ] || cat >>"$work/kustomization.yaml" <<END
  - target: { kind: Deployment, name: mysql-operator }
    patch: |
      - { op: replace, path: /spec/template/spec/containers/0/args/2, value: --watch-namespaces=$watched }
  - target: { namespace: databases }
    patch: |
      - { op: replace, path: /metadata/namespace, value: "$watched" }
END
  kubectl kustomize "$work"
}

wait_for_operator() {
  kubectl -n $NAMESPACE rollout status deployment/mysql-operator --timeout="$TIMEOUT" && return
  kubectl -n $NAMESPACE get pods >&2
  kubectl -n $NAMESPACE events --types=Warning | tail -n 10 >&2
  die "the operator did not become ready within $TIMEOUT. The nodes must be able to pull $MINIMAL_IMAGE, built for
their architecture. Its log: kubectl -n $NAMESPACE logs deployment/mysql-operator. Correct the cause, and run this script again"
}

warn_without_default_class() {
  local marks
  marks=$(kubectl get storageclasses --request-timeout=30s -o 'jsonpath={.items[*].metadata.annotations.storageclass\.kubernetes\.io/is-default-class}') || return 0
  [[ $marks = *true* ]] || echo "warning: this cluster has no default StorageClass. Before you create a Cluster, set
spec.volumeClaimTemplate.spec.storageClassName in a copy of its manifest." >&2
}

use_registry "$registry"
[[ $TIMEOUT =~ ^[1-9][0-9]*[smh]$ ]] || die "TIMEOUT is \"$TIMEOUT\": it must be a duration such as 90s or 10m"
need_on_path kubectl
if [ -n "$watched" ]; then
  [[ $watched =~ ^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$ ]] || die "NAMESPACE is \"$watched\": it must be the name of one namespace"
  grep -q -- '--watch-namespaces=databases$' deploy/namespaced/kustomization.yaml ||
    die "deploy/namespaced/kustomization.yaml selects other namespaces, which this script does not install: see $MANUAL#install-only-the-core"
  base=deploy/core backup_crd=
else
  grep -qxF 'resources: [../operator, ../everywhere]' deploy/install/kustomization.yaml ||
    die "deploy/install/kustomization.yaml selects a variant, which this script does not install: see $MANUAL#install-with-kustomize"
  base=deploy/install backup_crd=deploy/crds/mysqlbackups.yaml
fi
context=$(kubectl config current-context 2>/dev/null) ||
  die "kubectl has no current context: set KUBECONFIG, or run \"kubectl config use-context NAME\""
echo "Installing $VERSION into the cluster of the context $context"
refuse_other_installations
if [ -n "$watched" ]; then
  found=$(get namespace "$watched" --ignore-not-found -o name)
  [ -n "$found" ] || die "the namespace $watched does not exist. Nothing was changed: run \"kubectl create namespace $watched\" first"
  found=$(get clusterrolebindings $NAMESPACE $NAMESPACE-secrets --ignore-not-found -o name)
  [ -z "$found" ] ||
    die "an earlier installation still grants the operator permissions in all namespaces. Nothing was changed: see $MANUAL#switch-to-or-from-the-core"
fi
refuse_older_clusters
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
render >"$work/operator.yaml"
kubectl apply ${backup_crd:+-f "$backup_crd"} -f "$work/operator.yaml" ||
  die "kubectl could not apply everything, see above. It needs a cluster administrator and Kubernetes 1.31 or newer"
wait_for_operator
echo "The operator is running. To create a Cluster: kubectl ${watched:+-n $watched }apply -f deploy/examples/cluster.yaml"
warn_without_default_class
