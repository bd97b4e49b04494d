#!/bin/bash
# The commands that health checks and init containers run.
# shellcheck source=e2e/drop-in/common.sh
. e2e/drop-in/common.sh

tool() {
  podman exec -i kafka "/opt/kafka/bin/kafka-$1.sh" "${@:2}" --bootstrap-server localhost:9092
}

# As Testcontainers for Rust does, start the broker from a script that is written later.
podman run -d --name kafka -e CLUSTER_ID=my-cluster --entrypoint bash "$IMAGE" \
  -c 'until [ -s /opt/kafka/start ]; do sleep 0.1; done; . /opt/kafka/start'
rejects 'cannot connect' tool broker-api-versions
rejects '' podman exec kafka nc -z localhost 9092
tool topics --create --topic orders --partitions 2 --replication-factor 1 \
  --config cleanup.policy=compact,delete &>"$work/early" &
eventually grep -q waiting "$work/early"
podman exec kafka sh -c 'echo exec /etc/kafka/docker/run >/opt/kafka/start'
wait $!
prints '*Created topic orders.' cat "$work/early"

podman exec kafka nc -z localhost 9092
podman exec kafka /bin/bash -c ': </dev/tcp/localhost/9092'
prints '127.0.0.1:9092 (id: 1 rack: null) -> *Produce(0): *' tool broker-api-versions
prints 'Cluster ID: my-cluster' tool cluster cluster-id
prints '*LeaderId:               1*' tool metadata-quorum describe --status

rejects TOPIC_ALREADY_EXISTS tool topics --create --topic orders
prints '' tool topics --create --topic orders --if-not-exists
rejects nonsense tool topics --create --topic other --if-not-exists --config nonsense=1
prints orders tool topics --list
tool topics --alter --topic orders --partitions 3
tool configs --alter --entity-type topics --entity-name orders --add-config retention.ms=77000
prints '*PartitionCount: 3*=compact,delete*Partition: 2*' tool topics --describe --topic orders
prints '*topic orders are:*  retention.ms=77000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:*' \
  tool configs --describe --entity-type topics
tool topics --alter --topic orders --partitions 4 --replica-assignment 1,1,1,1
rejects INVALID_REPLICA_ASSIGNMENT tool topics --create --topic other --replica-assignment 1,7
tool topics --delete --topic orders
rejects UNKNOWN_TOPIC tool topics --describe --topic orders
tool topics --delete --topic orders --if-exists

printf 'a:1\nb:2\n' |
  tool console-producer --topic auto --property parse.key=true --property key.separator=:
prints $'a\t1' tool console-consumer --topic auto --from-beginning --max-messages 1 \
  --property print.key=true
prints $'1\n2' tool console-consumer --topic auto --from-beginning --timeout-ms 5000
prints '' tool console-consumer --topic auto --timeout-ms 500
tool console-consumer --topic auto --from-beginning --max-messages 2 &>"$work/total"
prints '*Processed a total of 2 messages' cat "$work/total"
consume_with() {
  podman exec -i kafka sh -c 'cat >/opt/kafka/config/client' <<<"$1"
  tool console-consumer --topic auto --max-messages 1 --timeout-ms 30000 \
    --consumer.config /opt/kafka/config/client
}
prints 1 consume_with auto.offset.reset=earliest
prints 1 consume_with $'group.id=readers\nauto.offset.reset=earliest'
rejects 'isolation.level=none is not supported' consume_with isolation.level=none

tool consumer-groups --reset-offsets --group readers --topic auto:0 --to-earliest --execute
prints readers tool consumer-groups --list
prints '*readers*auto*' tool consumer-groups --describe --all-groups
prints '*#PARTITIONS' tool consumer-groups --describe --group readers --members
prints '*#MEMBERS*Empty* 0' tool consumer-groups --describe --group readers --state --timeout 9000
prints "Deletion of requested consumer groups ('readers') was successful." \
  tool consumer-groups --delete --group readers
prints '' tool consumer-groups --list
prints auto tool topics --list --exclude-internal
prints auto:0:2 tool get-offsets --topic auto
prints '' tool topics --describe --under-replicated-partitions
prints '* (Barnabas)' tool topics --version
tool configs --alter --entity-type users --entity-name alice \
  --add-config 'SCRAM-SHA-256=[iterations=8192,password=a],SCRAM-SHA-512=[password=a]'
prints "*'alice' are SCRAM-SHA-256=iterations=8192, *" \
  tool configs --describe --entity-type users
rejects SECURITY_DISABLED tool acls --list
rejects 'kafka-log-dirs is not supported' tool log-dirs --describe
