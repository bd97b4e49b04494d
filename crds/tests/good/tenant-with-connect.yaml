apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: [shop.]
  connect:
    maxReplicas: 4
    images:
    - registry.example.com/plugins/*
    - registry.example.com/kafka:*
    - registry.example.com/avro@*
    - registry.example.com:5000/s3:1
    secrets: [orders-db, 'cdc-*']
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: [shop.]
  connect: {maxReplicas: 1, images: ['*'], secrets: ['*']}
