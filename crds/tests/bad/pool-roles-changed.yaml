# rejected: roles cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}}, {name: b, firstNodeId: 10, roles: [broker], storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}, roles: [controller]}, {name: b, firstNodeId: 10, roles: [broker], storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
