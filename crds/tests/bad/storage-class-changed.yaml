# rejected: the storage class of existing volumes cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi, class: fast}}]
  listeners: [{name: clients, port: 9092}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi, class: slow}}]
  listeners: [{name: clients, port: 9092}]
