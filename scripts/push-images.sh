#!/usr/bin/env bash
# push-images.sh REGISTRY [OPTION...]: builds both images with Docker, and pushes them to REGISTRY.
# The options go to `docker build`, for example --platform linux/amd64.
set -euo pipefail
[[ $# -ge 1 && $1 != -* ]] || { sed -n '2,3s/^# //p' "$0" >&2; exit 2; }
source "$(dirname "${BASH_SOURCE[0]}")/images.sh"

use_registry "$1"
shift
need_docker
build_images "$FULL_IMAGE" "$MINIMAL_IMAGE" "$@"
for image in "$FULL_IMAGE" "$MINIMAL_IMAGE"; do
  docker push "$image" || die "Docker could not push $image: check that the repository exists, and \"docker login\""
done
echo "Pushed $FULL_IMAGE and $MINIMAL_IMAGE. Next: ./scripts/install.sh $REGISTRY"
