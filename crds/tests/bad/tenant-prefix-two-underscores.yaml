# rejected: must not start with '_'
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: teams}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: ['__{namespace}_']
