# rejected: firstNodeId cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, firstNodeId: 1, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, firstNodeId: 2, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
