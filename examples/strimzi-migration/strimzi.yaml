# The existing cluster, in the namespace strimzi.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: shop
spec:
  kafka:
    listeners:
    - name: secure
      port: 9093
      type: internal
      tls: true
      authentication: {type: scram-sha-512}
    authorization: {type: simple}
    config: {default.replication.factor: 3, min.insync.replicas: 2}
  entityOperator:
    topicOperator: {}
    userOperator: {}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: nodes
  labels: {strimzi.io/cluster: shop}
spec:
  replicas: 3
  roles: [controller, broker]
  storage: {type: persistent-claim, size: 1Gi}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: orders
  labels: {strimzi.io/cluster: shop}
spec:
  partitions: 3
  replicas: 3
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: app
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
    - resource: {type: topic, name: orders}
      operations: [Describe, Read, Write]
    - resource: {type: group, name: billing}
      operations: [Read]
