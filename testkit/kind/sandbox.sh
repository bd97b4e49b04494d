#!/bin/bash
# Runs a command in new network, mount and PID namespaces, with a private podman store and no route
# out. Containers, volumes and networks end with the command; images stay in the store.
set -euo pipefail

if [ $# -lt 2 ]; then
  echo "usage: $0 STORE COMMAND..." >&2
  exit 2
fi
if [ $$ != 1 ]; then
  exec unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$@"
fi

store=$(realpath -m "$1")
shift
mkdir -p "$store"/{containers,tmp} /var/lib/containers
# Podman's own locks do not reach across sandboxes.
exec 9>"$store/lock"
flock --nonblock 9 || { echo "  waiting for another user of $store" >&2 && flock 9; }

for dir in /run /dev/shm /etc/containers; do
  mount -t tmpfs tmpfs "$dir"
done
touch /run/barnabas-sandbox
mount --bind "$store/containers" /var/lib/containers
mount --bind "$store/tmp" /var/tmp
# kind mounts this directory into its nodes. A kernel without modules has none.
if [ ! -d /lib/modules ]; then
  mkdir -p /run/lib/modules
  mount -t overlay overlay -o lowerdir=/run/lib:/usr/lib /usr/lib
fi

# Podman replaces a 127.0.0.0/8 name server with a public one. Nothing listens on this address.
resolver=192.0.2.53
ip link set lo up
ip address add "$resolver/32" dev lo
echo "nameserver $resolver" >/run/resolv.conf
# With systemd-resolved, the file is a link into /run.
[ -e /etc/resolv.conf ] || install -D /dev/null "$(realpath -m /etc/resolv.conf)"
mount --bind /run/resolv.conf /etc/resolv.conf

# Podman's default ulimits exceed the hard limits, and raising those needs CAP_SYS_RESOURCE.
files=$(ulimit -Hn)
processes=$(ulimit -Hu | sed s/unlimited/-1/)
cat >/etc/containers/containers.conf <<END
[containers]
default_ulimits = ["nofile=$files:$files", "nproc=$processes:$processes"]
http_proxy = false
log_driver = "k8s-file"
pids_limit = 8192
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
runtime = "runc"
[network]
network_backend = "netavark"
END
cat >/etc/containers/storage.conf <<END
[storage]
driver = "overlay"
graphroot = "/var/lib/containers/storage"
runroot = "/run/containers/storage"
END
echo '{"default": [{"type": "insecureAcceptAnything"}],
  "transports": {"docker": {"": [{"type": "reject"}]}}}' >/etc/containers/policy.json

clean() {
  # --external includes the containers of an interrupted build.
  podman ps --all --external --quiet | xargs --no-run-if-empty podman rm --force --time 0
  podman volume rm --all --force
} >/dev/null

# A sandbox that was killed leaves its containers in the store.
clean
trap clean EXIT
"$@"
