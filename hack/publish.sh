#!/bin/bash
# Publishes the output of `make release`.
set -euo pipefail
cd "$(dirname "$0")/.."
VERSION=$(sed -n 's/^appVersion: *//p' charts/barnabas-operator/Chart.yaml)

usage() {
  cat <<END
Usage: make publish | make check-tag TAG=vVERSION

Builds the drop-in image from the binaries of a release. Then pushes the three images and the chart
to the registry that the release was made for. Needs podman, skopeo, helm and jq.

  BARNABAS_RELEASE   release directory (default: the output of make release)
  REGISTRY_USER      account to log in with (default: the existing logins of skopeo and helm)
  REGISTRY_PASSWORD  its password or token; set it in the environment, not as an argument
  RUNTIME_IMAGE      multi-architecture base of the drop-in image
  BUILD_FLAGS        extra options for podman build
  PLAIN_HTTP=1       allow a registry without TLS
END
}

fail() {
  echo "error: $*" >&2
  exit 1
}

check_release() {
  local tool
  for tool in podman skopeo helm jq; do
    command -v "$tool" >/dev/null || fail "$tool is missing: install it"
  done
  [ -f "$(archive broker)" ] || fail "$release has no release $VERSION: run make release"
  (cd "$release" && sha256sum --check --quiet checksums.txt) ||
    fail "the files in $release do not match their checksums: run make release again"
  registry=$(sed -n 's|/broker:[^/]*$||p' "$release/images.txt")
  # The chart and the manifest contain the registry, so it cannot change here.
  if [[ $registry == localhost/* || $registry != "${REGISTRY:-$registry}" ]]; then
    fail "the release was made for $registry: run make release REGISTRY=HOST/PATH"
  fi
}

archive() {
  echo "$release/barnabas-$1-$VERSION.oci.tar"
}

log_in() {
  [ -n "${REGISTRY_USER-}$password" ] || return 0
  [[ -n ${REGISTRY_USER-} && -n $password ]] || fail 'set both REGISTRY_USER and REGISTRY_PASSWORD'
  export REGISTRY_AUTH_FILE=$work/auth.json HELM_REGISTRY_CONFIG=$work/auth.json
  printf %s "$password" | skopeo login --tls-verify="$tls" --username "$REGISTRY_USER" \
    --password-stdin "${registry%%/*}"
}

# Usage: build_stage TARGET IMAGE OPTION...
build_stage() {
  local options
  read -r -a options <<<"${BUILD_FLAGS-}"
  [ -z "${RUNTIME_IMAGE-}" ] || options+=(--build-arg "RUNTIME_IMAGE=$RUNTIME_IMAGE")
  images+=("$2")
  podman build --layers=false --target "$1" --tag "$2" "${options[@]}" "${@:3}" .
}

# Usage: build_drop_in ARCHITECTURE. Adds the image to the manifest list $scratch.
build_drop_in() {
  echo "Building the drop-in image for $1"
  local dir=$work/$1 image=$scratch-$1 layer
  mkdir -p "$dir/out"
  skopeo --override-arch "$1" copy --quiet "oci-archive:$(archive broker)" "dir:$dir/image"
  layer=$(jq -r '.layers[0].digest' "$dir/image/manifest.json")
  tar -xf "$dir/image/${layer#*:}" -C "$dir/out" barnabas-broker
  tar -xf "$release/barnabas_${VERSION}_linux_$1.tar.gz" -C "$dir/out" barnabas
  build_stage kafka "$image" --platform "linux/$1" \
    --build-context "kafka-layout=container-image://$layout" \
    --build-context "build-kafka=$dir"
  [ "$(podman image inspect --format '{{.Architecture}}' "$image")" = "$1" ] ||
    fail "the base image has no variant for $1: set RUNTIME_IMAGE"
  podman manifest add "$scratch" "containers-storage:$image"
}

clean_up() {
  rm -rf "$work"
  podman manifest rm "$scratch" || true
  [ ${#images[@]} = 0 ] || podman rmi --ignore "${images[@]}"
} >/dev/null

push() {
  release=${BARNABAS_RELEASE:-${CARGO_TARGET_DIR:-target}/dist/$VERSION}
  local password=${REGISTRY_PASSWORD-} tls=true helm_options=() architectures name
  unset REGISTRY_PASSWORD
  [ "${PLAIN_HTTP-}" != 1 ] || tls=false helm_options=(--plain-http)
  check_release
  work=$(mktemp -d) scratch=localhost/barnabas/publish:$$ images=()
  trap clean_up EXIT
  podman manifest create "$scratch" >/dev/null
  log_in
  architectures=$(skopeo inspect --raw "oci-archive:$(archive broker)" |
    jq -r '.manifests[].platform.architecture')
  build_stage kafka-layout "$scratch-layout" --iidfile "$work/layout" \
    --platform "linux/$(podman info --format '{{.Host.Arch}}')"
  layout=$(<"$work/layout")
  for name in $architectures; do build_drop_in "$name"; done

  for name in broker operator; do
    skopeo copy --all --dest-tls-verify="$tls" "oci-archive:$(archive "$name")" \
      "docker://$registry/$name:$VERSION"
  done
  podman manifest push --all --tls-verify="$tls" "$scratch" "docker://$registry/kafka:$VERSION"
  # Last, so that a published chart never refers to missing images.
  helm push "${helm_options[@]}" "$release/barnabas-operator-$VERSION.tgz" "oci://$registry/charts"
  echo "Published $VERSION to $registry."
}

case ${1-} in
  push) push ;;
  check-tag) [ "${TAG-}" = "v$VERSION" ] || fail "TAG is '${TAG-}', but must be v$VERSION" ;;
  -h | --help) usage ;;
  *) usage >&2; exit 2 ;;
esac
