apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: secure, port: 9093, tls: true, authentication: {type: tls}}
  - {name: other, port: 9094}
  restProxy: {}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: public, port: 30094, type: nodePort, tls: true, authentication: {type: tls}}
  - {name: plain, port: 9092}
  - {name: secure, port: 9093, tls: true, authentication: {type: tls}}
  restProxy: {}
