# rejected: must be exact group IDs
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls: [{groups: [orders-*], operations: [Read]}]
  groupConfigs:
    orders-*: {share.auto.offset.reset: earliest}
