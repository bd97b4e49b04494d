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
# The steps of apache/kafka's `run`, which custom start scripts source or execute.
step() {
  printf '#!/bin/sh\n%s\n' "$2" >"etc/kafka/docker/$1"
  chmod 755 "etc/kafka/docker/$1"
}
step bash-config 'set -eu'
# shellcheck disable=SC2016
step configureDefaults 'export CLUSTER_ID="${CLUSTER_ID:-5L6g3nShT-eMCtK--X86sw}"'
step configure '# The broker reads the variables itself.'
step launch 'exec /etc/kafka/docker/run'

# Scripts edit these lines with sed, so they have the values of Apache Kafka's sample file.
cat >opt/kafka/config/server.properties <<END
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,\
SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
log.dirs=/tmp/kraft-combined-logs
num.partitions=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
END
# `setup` writes passwords to this file.
chmod 660 opt/kafka/config/server.properties

install -m 755 "$scripts"/kafka-*.sh opt/kafka/bin
# The CLI implements the first two lines of tools. For the others, it prints an alternative.
for tool in broker-api-versions cluster configs console-consumer console-producer \
  acls consumer-groups get-offsets metadata-quorum topics \
  consumer-perf-test delete-records dump-log features leader-election log-dirs \
  producer-perf-test reassign-partitions share-groups transactions; do
  ln -s /usr/local/bin/barnabas "opt/kafka/bin/kafka-$tool.sh"
done

chown -hR 1000:1000 home/appuser mnt/shared/config opt/kafka
# A container with another user ID runs in group 0.
chown -R 1000:0 bitnami etc/kafka opt/kafka/config var/lib/kafka
chmod -R g+w bitnami etc/kafka/secrets opt/kafka/config var/lib/kafka
