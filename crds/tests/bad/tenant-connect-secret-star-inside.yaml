# rejected: spec.connect.secrets[0]
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: [shop.]
  connect: {maxReplicas: 2, secrets: ['*-db']}
