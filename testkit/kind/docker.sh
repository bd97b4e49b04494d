#!/bin/bash
# Starts Docker Engine with the 4 GiB of memory that the guides ask for. Runs in sandbox.sh, and the
# engine ends with it. Podman's images get the names of the Dockerfile's default base images.
# Usage: docker.sh STORE CRATES_DIR BUILDER_IMAGE RUNTIME_IMAGE NODE_IMAGE
set -euo pipefail

if [ ! -e /run/barnabas-sandbox ] || [ -n "${DOCKER_HOST-}${DOCKER_CONTEXT-}" ]; then
  echo "$0 removes all containers and volumes, so it runs only in sandbox.sh" >&2
  exit 2
fi

store=$1 crates=$2 builder=$3 runtime=$4 node=$5
memory_kib=$((4 << 20))
group=barnabas-docker

if [ -d /sys/fs/cgroup/memory ]; then
  cgroup=/sys/fs/cgroup/memory/$group limit=memory.limit_in_bytes
else
  cgroup=/sys/fs/cgroup/$group limit=memory.max
fi
mkdir -p "$cgroup" "$store" /etc/docker
echo "${memory_kib}K" >"$cgroup/$limit"
# `docker info` reports this size.
sed "s/^MemTotal:.*/MemTotal: $memory_kib kB/" /proc/meminfo >/run/meminfo
mount --bind /run/meminfo /proc/meminfo

mount -t tmpfs tmpfs /etc/docker
echo '{"features": {"buildkit": true}}' >/etc/docker/daemon.json
dockerd --data-root "$store/data" --cgroup-parent "/$group" --exec-opt native.cgroupdriver=cgroupfs \
  --add-runtime "reduced=$(realpath "$(dirname "$0")/runc.sh")" --default-runtime reduced \
  </dev/null >"$store/dockerd.log" 2>&1 &
until docker info >/dev/null 2>&1; do
  if ! kill -0 $! || [ $SECONDS -gt 300 ]; then
    tail -n 20 "$store/dockerd.log" >&2
    exit 1
  fi
  sleep 1
done

# Containers of a sandbox that was killed, and layers of earlier sources.
docker ps --all --quiet | xargs --no-run-if-empty docker rm --force
docker volume prune --force
docker system prune --all --force --filter until=72h

for image in "$builder" "$runtime" "$node"; do
  docker image inspect "$image" >/dev/null 2>&1 || podman save "$image" | docker load
done

default_image() { sed -n "s/^ARG $1=//p" "$(dirname "$0")/../../Dockerfile"; }
docker tag "$runtime" "$(default_image RUNTIME_IMAGE)"
# `docker build` cannot mount the host's crates or the cache of sccache.
docker build --tag "$(default_image BUILDER_IMAGE)" --file - "$crates" <<END
FROM $builder
ENV RUSTC_WRAPPER=
COPY index /cargo/registry/index
COPY cache /cargo/registry/cache
END
