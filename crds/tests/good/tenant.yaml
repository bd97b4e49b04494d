apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {kafka: shared}}
  topicPrefixes: ['{namespace}.', public.]
  groupPrefixes: ['{namespace}.']
  readOnlyTopicPrefixes: [payments.public.]
  topicConfigs: [cleanup.policy, retention.bytes, retention.ms]
  limits:
    topics: 20
    partitions: 100
    storageBytes: 100000000000
    remoteStorageBytes: 10Ti
    producerByteRate: 10000000
    requestPercentage: 200
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec:
  clusterRef: {name: events, namespace: kafka}
  topicName: shop.orders
  partitions: 3
  config: {retention.bytes: 1000000000}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events, namespace: kafka}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: [shop.*], groups: [shop.*], operations: [Read]}
  quotas: {producerByteRate: 1000000, requestPercentage: 50}
