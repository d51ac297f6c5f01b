# What the scripts that build, install and release the two images share. They source this file, which
# changes to the root of the checkout.

die() { echo "error: $*" >&2; exit 1; }

cd "$(dirname "${BASH_SOURCE[0]}")/.."
VERSION=$(sed -n 's/^  "version": "\(.*\)",$/\1/p' package.json)

need_on_path() {
  local program
  for program; do command -v "$program" >/dev/null || die "$program is not on the PATH"; done
}

need_docker() {
  need_on_path docker
  docker info >/dev/null 2>&1 || die "Docker does not answer \"docker info\": start it, or give this user access to it"
}

# use_registry REGISTRY: sets REGISTRY, and the images' names in it, FULL_IMAGE and MINIMAL_IMAGE.
use_registry() {
  REGISTRY=${1%/}
  [[ $REGISTRY =~ ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]+)?(/[a-z0-9]([a-z0-9._-]*[a-z0-9])?)*$ ]] ||
    die "REGISTRY is \"$1\": it must be HOST[:PORT][/PATH] in lower case, without a scheme or tag, such as registry.example/team"
  FULL_IMAGE=$REGISTRY/mysql-operator:$VERSION
  MINIMAL_IMAGE=$REGISTRY/mysql-operator-minimal:$VERSION
}

# build_images FULL MINIMAL [OPTION...]: builds both images under these names.
build_images() {
  docker build -f deploy/Dockerfile -t "$1" "${@:3}" . || die "Docker could not build $1, see above"
  docker build -f deploy/Dockerfile --target operator -t "$2" "${@:3}" . || die "Docker could not build $2, see above"
}

# copy_deploy FOLDER: copies deploy to FOLDER/deploy, with the images of use_registry.
copy_deploy() {
  local folder
  cp -RL deploy "$1/deploy"
  for folder in operator install core; do
    sed "s|newName: .*mysql-operator|newName: $REGISTRY/mysql-operator|; s|newTag: .*|newTag: $VERSION|" \
      deploy/$folder/kustomization.yaml >"$1/deploy/$folder/kustomization.yaml"
  done
  sed "s|^registry: .*|registry: $REGISTRY|" deploy/values.yaml >"$1/deploy/values.yaml"
}
