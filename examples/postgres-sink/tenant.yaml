# Applied by the platform team, in the namespace of the KafkaCluster.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata:
  name: shop
spec:
  clusterRef: {name: events}
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: shop}
  topicPrefixes: ['{namespace}.']
  connect:
    maxReplicas: 4
    images: ['localhost/debezium-postgres:*', 'localhost/debezium-jdbc:*']
    secrets: [postgres, reports]
