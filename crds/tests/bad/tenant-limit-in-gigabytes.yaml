# rejected: spec.limits.storageBytes
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  topicPrefixes: [shop.]
  namespaceSelector: {matchLabels: {team: shop}}
  limits: {storageBytes: 10GB}
