# rejected: share.delivery.count.limit must be an integer from 2
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls: [{groups: [orders-*], operations: [Read]}]
  groupConfigs:
    orders-app: {share.delivery.count.limit: 1}
