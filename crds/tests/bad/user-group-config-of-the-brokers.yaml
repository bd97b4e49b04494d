# rejected: group.consumer.session.timeout.ms is not a group config
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls: [{groups: [orders-*], operations: [Read]}]
  groupConfigs:
    orders-app: {group.consumer.session.timeout.ms: 50000}
