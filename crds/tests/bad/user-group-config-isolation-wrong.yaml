# rejected: must be one of: read_committed | read_uncommitted
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls: [{groups: [orders-*], operations: [Read]}]
  groupConfigs:
    orders-app: {share.isolation.level: committed}
