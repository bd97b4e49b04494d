apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop, namespace: kafka}
spec:
  clusterRef: {name: events}
  # Unlike other labels, this one cannot be changed by a team.
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: shop}
  topicPrefixes: [shop.]
  limits:
    topics: 20
    partitions: 100
    storageBytes: 20Gi
    producerByteRate: 10M
    consumerByteRate: 20M
  # The team may run Kafka Connect, with these plugin images and Secrets.
  connect:
    maxReplicas: 2
    images: [registry.example.com/connect-plugins/*]
    secrets: [connector-*]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: billing, namespace: kafka}
spec:
  clusterRef: {name: events}
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: billing}
  topicPrefixes: [billing.]
  readOnlyTopicPrefixes: [shop.public.]
  limits:
    topics: 10
    partitions: 30
    storageBytes: 10Gi
    producerByteRate: 5M
    consumerByteRate: 10M
