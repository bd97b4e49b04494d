#!/bin/sh
# Creates the directory layout of the apache/kafka image below the given root.
set -eu
scripts=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$1"
cd "$1"

mkdir -p bitnami/kafka/data etc/kafka/docker etc/kafka/secrets home/appuser mnt/shared/config \
  opt/kafka/bin opt/kafka/config var/lib/kafka/data
{ cat /etc/passwd; echo 'appuser:x:1000:1000::/home/appuser:/bin/bash'; } >etc/passwd
{ cat /etc/group; echo 'appuser:x:1000:'; } >etc/group

# Testcontainers' start scripts need /bin/bash.
if [ ! -e /bin/bash ]; then
  bash=$(command -v bash) || { echo 'RUNTIME_IMAGE must contain bash' >&2; exit 1; }
  bin=.$(readlink -f /bin)
  mkdir -p "$bin"
  ln -s "$bash" "$bin/bash"
fi

install -m 755 "$scripts/entrypoint.sh" __cacert_entrypoint.sh
install -m 755 "$scripts/run.sh" etc/kafka/docker/run
install -m 755 "$scripts"/kafka-*.sh opt/kafka/bin
# The CLI implements the first two lines of tools. For the others, it prints an alternative.
for tool in broker-api-versions cluster configs console-consumer console-producer \
  acls consumer-groups get-offsets metadata-quorum topics \
  consumer-perf-test delete-records dump-log features leader-election log-dirs \
  producer-perf-test reassign-partitions run-class share-groups transactions; do
  ln -s /usr/local/bin/barnabas "opt/kafka/bin/kafka-$tool.sh"
done

chown -hR 1000:1000 home/appuser mnt/shared/config opt/kafka
# A container with another user ID runs in group 0.
chown -R 1000:0 bitnami etc/kafka var/lib/kafka
chmod -R g+w bitnami etc/kafka/secrets var/lib/kafka
