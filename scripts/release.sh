#!/usr/bin/env bash
# release.sh REGISTRY [FOLDER]: writes the release files for the images
# REGISTRY/mysql-operator:VERSION and REGISTRY/mysql-operator-minimal:VERSION, and prints their folder
# (default: a new temporary one). It neither builds nor pushes the images. It needs kubectl, helm and npm.
# RELEASE_URL: where the files will be published, for the krew manifest.
set -euo pipefail
[ $# -ge 1 ] && [ $# -le 2 ] || { sed -n '2,5s/^# //p' "$0" >&2; exit 2; }
caller=$PWD
source "$(dirname "${BASH_SOURCE[0]}")/images.sh"

use_registry "$1"
url=${RELEASE_URL:-}
[[ -z $url || $url =~ ^https?://[^[:space:]\"\\]+$ ]] || die "RELEASE_URL is \"$url\": it must be an http or https URL"
need_on_path kubectl helm npm

out=${2:-$(mktemp -d)}
out=$(cd "$caller" && mkdir -p "$out" && cd "$out" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
files=$work/files
mkdir "$files"

checksums() { if command -v sha256sum >/dev/null; then sha256sum "$@"; else shasum -a 256 "$@"; fi; }

# use_base LIST FOLDER: sets the `resources` of the folder's kustomization.
use_base() { sed -i.bak "s|^resources: .*|resources: [$1]|" "$2/kustomization.yaml"; }

manifests() {
  local install=$work/deploy/install
  copy_deploy "$work"
  cp deploy/crds/mysqlbackups.yaml "$files/backup-crd.yaml"
  use_base "../operator, ../everywhere" "$install"
  kubectl kustomize "$install" >"$files/operator.yaml"
  use_base ../without-backups "$install"
  kubectl kustomize "$install" >"$files/operator-without-backups.yaml"
  kubectl kustomize "$work/deploy/core" >"$files/operator-core.yaml"
  # These two upgrade the installations that were made with files of the same names.
  kubectl kustomize "$work/deploy" >"$files/install.yaml"
  kubectl kustomize "$work/deploy/without-backups" >"$files/install-without-backups.yaml"
  helm package "$work/deploy" --version "$VERSION" --app-version "$VERSION" --destination "$work" >/dev/null
  # npm gives its archive the same name.
  mv "$work/mysql-operator-$VERSION.tgz" "$files/mysql-operator-chart-$VERSION.tgz"
}

# krew installs no dependencies and unpacks no links, so the archive holds the production packages
# as plain files.
plugin() {
  local archive=kubectl-mysql-$VERSION.tar.gz
  mkdir -p "$work/plugin/scripts/node-runtime"
  cp -R LICENSE package.json package-lock.json src "$work/plugin"
  cp scripts/node-runtime/package.json "$work/plugin/scripts/node-runtime"
  (
    cd "$work/plugin"
    npm ci --omit=dev --omit=optional --ignore-scripts --no-audit --no-fund --prefer-offline >/dev/null
    rm -rf node_modules/{node-runtime,.bin,@types,undici-types}
    COPYFILE_DISABLE=1 tar -czf "$files/$archive" LICENSE package.json src node_modules
  )
  cat >"$files/mysql.yaml" <<END
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: mysql
spec:
  version: v$VERSION
  shortDescription: Inspect and operate MySQL InnoDB Clusters
  description: Shows a Cluster's status, opens a mysql prompt, requests a switchover and starts a backup.
  caveats: Needs Node.js 26 or newer on the PATH.
  platforms:
    - selector:
        matchExpressions:
          - { key: os, operator: In, values: [darwin, linux] }
      uri: "${url:+${url%/}/}$archive"
      sha256: "$(checksums "$files/$archive" | cut -d ' ' -f 1)"
      bin: src/package-main.js
END
}

manifests
npm pack --silent --pack-destination "$files" >/dev/null
plugin
(cd "$files" && checksums -- * >"$work/SHA256SUMS")
mv "$files"/* "$work/SHA256SUMS" "$out"
echo "The files name the images $FULL_IMAGE and $MINIMAL_IMAGE: build and push both before you publish the files." >&2
echo "$out"
