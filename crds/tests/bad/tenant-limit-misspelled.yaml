# rejected: limits has an unknown key
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  topicPrefixes: [shop.]
  namespaceSelector: {matchLabels: {team: shop}}
  limits: {topics: 10, storage: 10Gi}
