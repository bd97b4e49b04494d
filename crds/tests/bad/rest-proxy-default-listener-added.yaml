# rejected: set restProxy.listener
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: public, port: 30094, type: nodePort, tls: true, authentication: {type: tls}}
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
  restProxy: {}
