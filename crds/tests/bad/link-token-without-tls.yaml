# rejected: would be sent unencrypted
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaClusterLink
metadata: {name: old}
spec:
  clusterRef: {name: events}
  source:
    bootstrapServers: old.invalid:9092
    oauth: {tokenUrl: 'https://sso.invalid/token', clientId: link, secretName: old}
  topics: [orders]
