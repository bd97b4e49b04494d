# rejected: spec.namespaceSelector.matchExpressions[0].operator
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  topicPrefixes: [shop.]
  namespaceSelector: {matchExpressions: [{key: team, operator: Equals, values: [shop]}]}
