# rejected: a listener's tls and authentication cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092, tls: true, authentication: {type: tls}}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092, tls: true, authentication: {type: scram-sha-512}}]
