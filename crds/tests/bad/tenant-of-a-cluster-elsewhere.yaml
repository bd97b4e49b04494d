# rejected: create it there, and remove clusterRef.namespace
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events, namespace: kafka}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: [shop.]
