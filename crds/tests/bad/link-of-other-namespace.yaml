# rejected: a link must be in its KafkaCluster's namespace
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaClusterLink
metadata: {name: old}
spec:
  clusterRef: {name: events, namespace: kafka}
  source:
    bootstrapServers: old.invalid:9092
  topics: [orders]
