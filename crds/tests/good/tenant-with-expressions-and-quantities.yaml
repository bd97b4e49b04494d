apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  topicPrefixes: [shop.]
  namespaceSelector:
    matchLabels: {kafka: shared}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: [shop, shop-test]}
    - {key: suspended, operator: DoesNotExist}
  limits: {topics: 20, storageBytes: 10Gi, producerByteRate: 1.5M}
