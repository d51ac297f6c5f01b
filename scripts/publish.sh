#!/usr/bin/env bash
# publish.sh TAG REGISTRY: publishes the release that the Git tag TAG names. It builds both images for
# amd64 and arm64, pushes them to REGISTRY, and creates a GitHub release with the files of release.sh.
# It needs Docker with buildx, logins for the registry and for gh, and what release.sh needs.
# RELEASE_URL: see release.sh.
set -euo pipefail
[ $# -eq 2 ] || { sed -n '2,5s/^# //p' "$0" >&2; exit 2; }
source "$(dirname "${BASH_SOURCE[0]}")/images.sh"

tag=$1
# GitHub's owner names may have capitals, but image names may not.
registry=$(echo "${2%/}" | tr '[:upper:]' '[:lower:]')
[ "$tag" = "v$VERSION" ] || die "the tag is $tag, but package.json has the version $VERSION: tag it v$VERSION"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
awk -v version="$VERSION" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md >"$work/notes.md"
grep -q . "$work/notes.md" || die "CHANGELOG.md has no section for $VERSION"
scripts/release.sh "$registry" "$work/files" >/dev/null

push() { docker buildx build -f deploy/Dockerfile --platform linux/amd64,linux/arm64 --push "$@" .; }
push -t "$registry/mysql-operator:$VERSION"
push -t "$registry/mysql-operator-minimal:$VERSION" --target operator
# The release comes last, so that its files never name an image that does not exist.
gh release create "$tag" --verify-tag --title "$VERSION" --notes-file "$work/notes.md" "$work/files"/*
