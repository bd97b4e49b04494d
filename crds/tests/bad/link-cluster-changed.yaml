# rejected: clusterRef cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaClusterLink
metadata: {name: old}
spec:
  clusterRef: {name: events}
  source:
    bootstrapServers: old.invalid:9092
  topics: [orders]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaClusterLink
metadata: {name: old}
spec:
  clusterRef: {name: other}
  source:
    bootstrapServers: old.invalid:9092
  topics: [orders]
