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
    partitions: 100
    storedBytes: 20Gi
    sharedProducerByteRate: 10M
    sharedConsumerByteRate: 20M
    sharedRequestPercentage: 200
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
    partitions: 30
    storedBytes: 10Gi
    sharedProducerByteRate: 5M
    sharedConsumerByteRate: 10M
    sharedRequestPercentage: 100
---
# Each preview namespace gets its own prefix and its own limits.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: previews, namespace: kafka}
spec:
  clusterRef: {name: events}
  # Anyone who can label a namespace can join the cluster this way.
  namespaceSelector:
    matchLabels: {example.com/kafka: preview}
  topicPrefixes: ['{namespace}.']
  limits:
    partitions: 20
    storedBytes: 1Gi
    sharedProducerByteRate: 1M
    sharedConsumerByteRate: 2M
    sharedRequestPercentage: 50
