# rejected: set restProxy.listener
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: plain, port: 9092}
  - {name: other, port: 9094}
  restProxy: {}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: other, port: 9094}
  - {name: plain, port: 9092}
  restProxy: {}
