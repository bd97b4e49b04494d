# rejected: node pools have overlapping node IDs
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}}, {name: b, firstNodeId: 10, roles: [broker], replicas: 2, storage: {size: 1Gi}}, {name: c, firstNodeId: 12, roles: [broker], storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}}, {name: b, firstNodeId: 10, roles: [broker], replicas: 3, storage: {size: 1Gi}}, {name: c, firstNodeId: 12, roles: [broker], storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
