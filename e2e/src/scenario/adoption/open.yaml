# A Strimzi cluster without authorization, with a dedicated controller and load balancers.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: shop
spec:
  kafka:
    version: 4.3.1
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false}
      - {name: external, port: 9094, type: loadbalancer, tls: true, authentication: {type: tls}}
    config:
      offsets.topic.replication.factor: 2
      transaction.state.log.min.isr: 1
      transaction.state.log.replication.factor: 2
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: brokers
  labels: {strimzi.io/cluster: shop}
  annotations: {strimzi.io/next-node-ids: "[0-1]"}
spec:
  replicas: 2
  roles: [broker]
  storage: {type: persistent-claim, size: 2Gi}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: control
  labels: {strimzi.io/cluster: shop}
  annotations: {strimzi.io/next-node-ids: "[2]"}
spec:
  replicas: 1
  roles: [controller]
  storage: {type: persistent-claim, size: 2Gi}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: orders
  labels: {strimzi.io/cluster: shop}
spec: {partitions: 3, replicas: 2}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: clerk
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: tls}
