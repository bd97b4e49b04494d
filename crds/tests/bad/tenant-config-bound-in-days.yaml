# rejected: should match
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: teams}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: ['{namespace}.']
  topicConfigs: ['retention.ms=..7d']
