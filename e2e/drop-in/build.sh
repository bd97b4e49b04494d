#!/bin/bash
# Builds the image from the broker and the CLI in the arguments, without compiling them again.
# shellcheck source=e2e/drop-in/common.sh
. e2e/drop-in/common.sh

mkdir "$work/out"
strip -o "$work/out/barnabas-broker" "$1"
strip -o "$work/out/barnabas" "$2"

# Imitate the default base: its nc has -z, unlike that of Debian's BusyBox, and it has no /bin/bash.
cp "$NETCAT" "$work/nc"
cat >"$work/Dockerfile" <<END
FROM $RUNTIME_IMAGE
COPY nc /usr/local/bin/
RUN mv /bin/bash /usr/local/bin/
END
export RUNTIME_IMAGE=localhost/barnabas-test/drop-in-base:1
podman build --pull=never --tag "$RUNTIME_IMAGE" "$work"

flags="--pull=never --build-context build-kafka=$work"
CONTAINER_ENGINE=podman BUILD_FLAGS=$flags eval "$MAKE_IMAGE"
podman image prune --force
