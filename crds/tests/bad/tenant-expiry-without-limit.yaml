# rejected: set limits.transactionalIds
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: [shop.]
  limits: {partitions: 10}
  expireTransactionalIds: true
