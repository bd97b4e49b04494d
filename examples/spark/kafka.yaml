apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec:
  clusterRef: {name: events}
  partitions: 3
---
# Spark keeps its offsets in the checkpoint, so it needs no ACL for a group.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: order-archive}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: [orders], operations: [Read]}
