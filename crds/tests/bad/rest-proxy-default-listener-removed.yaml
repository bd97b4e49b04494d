# rejected: set restProxy.listener
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: plain, port: 9092}
  - {name: secure, port: 9093, tls: true, authentication: {type: tls}}
  restProxy: {}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: plain, port: 9092}
  restProxy: {}
