# rejected: must validate at least one schema
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  topicPrefixes: [shop.]
  namespaceSelector: {matchLabel: {team: shop}}
