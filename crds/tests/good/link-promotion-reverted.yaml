apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaClusterLink
metadata: {name: old}
spec:
  clusterRef: {name: events}
  source:
    bootstrapServers: old.invalid:9092
  topics: [orders]
  state: Promoted
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaClusterLink
metadata: {name: old}
spec:
  clusterRef: {name: events}
  source:
    bootstrapServers: old.invalid:9092
    tls: {}
    oauth: {tokenUrl: 'https://sso.invalid/token', clientId: link, secretName: old}
  topics: [orders]
  topicConfig: {min.insync.replicas: 2}
  approvals: ['orders:retention.ms=1000']
