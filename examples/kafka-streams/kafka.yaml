apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec:
  clusterRef: {name: events}
  partitions: 3
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: order-counts}
spec:
  clusterRef: {name: events}
  partitions: 3
  config: {cleanup.policy: compact}
---
# The application. The operator writes its client.properties to the Secret order-counts.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: order-counts}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: [orders], operations: [Read]}
  - {topics: [order-counts], operations: [Write]}
  # The repartition and changelog topics. Delete lets Kafka Streams purge processed records.
  - {topics: [order-counts-*], operations: [Create, Read, Write, Delete]}
  - {groups: [order-counts], operations: [Read]}
  - {transactionalIds: [order-counts-*], operations: [Write]}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: dashboard}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: [order-counts], operations: [Read]}
