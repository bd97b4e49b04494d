apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: ksql}
spec:
  clusterRef: {name: events}
  namespaceSelector: {matchLabels: {team: shop}}
  topicPrefixes: ['{namespace}.', '_confluent-ksql-{namespace}.']
  topicConfigs: [cleanup.policy, 'segment.bytes=50Mi..']
  allowBrokerConfigs: true
  limits: {transactionalIds: 100}
  expireTransactionalIds: true
