# A Strimzi cluster with authorization, combined nodes, and PVCs that are deleted with it.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: shop
spec:
  kafka:
    version: 4.3.1
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false}
      - {name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}
      - {name: scram, port: 9094, type: internal, tls: true, authentication: {type: scram-sha-512}}
      - {name: outside, port: 9095, type: nodeport, tls: false, authentication: {type: scram-sha-512}}
    authorization:
      type: simple
      superUsers: [CN=admin]
    config:
      default.replication.factor: 3
      min.insync.replicas: 2
      offsets.topic.replication.factor: 3
      transaction.state.log.min.isr: 2
      transaction.state.log.replication.factor: 3
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: dual
  labels: {strimzi.io/cluster: shop}
spec:
  replicas: 3
  roles: [controller, broker]
  storage:
    type: jbod
    volumes: [{id: 0, type: persistent-claim, size: 2Gi, deleteClaim: true}]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: orders
  labels: {strimzi.io/cluster: shop}
spec:
  partitions: 3
  replicas: 3
  config: {retention.ms: 86400000}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: order-counts
  labels: {strimzi.io/cluster: shop}
spec: {partitions: 3, replicas: 3}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: admin
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: tls}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: counter
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: tls}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: orders}, operations: [Read]}
      - {resource: {type: topic, name: order-counts, patternType: prefix}, operations: [All]}
      - {resource: {type: group, name: order-counts}, operations: [Read]}
      - {resource: {type: transactionalId, name: order-counts, patternType: prefix}, operations: [Write]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: clerk
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: scram-sha-512}
  quotas: {producerByteRate: 10000000}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: order, patternType: prefix}, operations: [Read, Write]}
      - {resource: {type: topic, name: order-counts}, operations: [Write], type: deny}
      - {resource: {type: group, name: clerk}, operations: [Read]}
