#!/bin/bash
# The user, readiness, signals, mounted files and custom start commands.
# shellcheck source=e2e/drop-in/common.sh
. e2e/drop-in/common.sh

prints 'uid=1000(appuser) gid=1000(appuser)*' podman run --rm "$IMAGE" id
rejects KAFKA_NUM_PARTITIONS \
  podman run --rm "$IMAGE" /etc/kafka/docker/run KAFKA_NUM_PARTITIONS=many

cat >"$work/server.properties" <<END
node.id=1
process.roles=broker,controller
listeners=SSL://localhost:9092,CONTROLLER://localhost:9093
listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT
inter.broker.listener.name=SSL
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
log.dirs=/var/lib/kafka/data
ssl.truststore.type=PEM
ssl.truststore.location=/etc/kafka/secrets/tls.crt
END
{ echo security.protocol=SSL; grep ^ssl "$work/server.properties"; } >"$work/client.properties"
openssl rand -hex 8 >"$work/password"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
  -addext subjectAltName=DNS:localhost -keyout "$work/tls.key" -out "$work/tls.crt"
openssl pkcs12 -export -in "$work/tls.crt" -inkey "$work/tls.key" -out "$work/store.p12" \
  -passout "file:$work/password"
chmod a+r "$work"/*
mounts=(-v "$work:/mnt/shared/config:ro" -v "$work:/etc/kafka/secrets:ro"
  -e KAFKA_SSL_KEYSTORE_FILENAME=store.p12 -e KAFKA_SSL_KEYSTORE_CREDENTIALS=password)

# A node without a quorum listens on its controller port, but is not ready.
podman run -d --name minority "${mounts[@]}" \
  -e KAFKA_INITIAL_BROKER_REGISTRATION_TIMEOUT_MS=900000 \
  -e KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093,2@localhost:9094 "$IMAGE"
eventually podman exec minority nc -z localhost 9093

podman run -d --name secure --user 4321 "${mounts[@]}" -e BARNABAS_LOG=error "$IMAGE"
eventually is_ready secure
prints 'Cluster ID: ?*' podman exec secure kafka-cluster.sh cluster-id -b localhost:9092 \
  --config /etc/kafka/secrets/client.properties

sed '/^ssl/d; s/SSL/PLAINTEXT/g' "$work/server.properties" >"$work/plain.properties"
chmod a+r "$work/plain.properties"
# shellcheck disable=SC2016
podman run -d --name custom -v "$work/plain.properties:/plain.properties:ro" "$IMAGE" sh -ec '
  kafka-storage.sh format --cluster-id="$(kafka-storage.sh random-uuid)" -c /plain.properties
  exec kafka-server-start.sh /plain.properties --override num.partitions=2'
eventually is_ready custom

# shellcheck disable=SC2016
podman run -d --name steps "$IMAGE" bash -c '
  . /etc/kafka/docker/bash-config
  . /etc/kafka/docker/configureDefaults
  . /etc/kafka/docker/configure
  kafka-run-class.sh kafka.docker.KafkaDockerWrapper setup --final-configs-dir /opt/kafka/config \
    --default-configs-dir /etc/kafka/docker --mounted-configs-dir /mnt/shared/config
  rm -r /var/lib/kafka/data/*
  kafka-storage.sh format -t "$CLUSTER_ID" -c /opt/kafka/config/server.properties \
    --add-scram "SCRAM-SHA-256=[name=admin,password=secret]"
  . /etc/kafka/docker/launch'
eventually is_ready steps
prints "*'admin'*" podman exec steps kafka-configs.sh -b localhost:9092 --describe --user admin

podman run -d --name sample "$IMAGE" sh -ec '
  kafka-storage.sh format --standalone -t sample -c /opt/kafka/config/server.properties
  exec kafka-server-start.sh /opt/kafka/config/server.properties'
eventually is_ready sample

# Testcontainers for Rust sets only broker.id, and the .NET module ends a list with a comma.
podman run -d --name modules -e KAFKA_BROKER_ID=1 -e KAFKA_PROCESS_ROLES=broker,controller \
  -e KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9094 \
  -e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092, \
  -e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER -e KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094 \
  "$IMAGE"
eventually is_ready modules
podman exec modules test -e /var/lib/kafka/data/meta.properties

prints '' podman logs minority
rejects '' podman exec minority nc -z localhost 9092
podman stop --time 60 minority secure custom
prints $'0\n0\n0' podman inspect --format '{{.State.ExitCode}}' minority secure custom
