# rejected: replace it with pattern: Prefixed
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls:
  - resource: {type: Topic, name: hr., patternType: prefix}
    operations: [All]
    permission: Deny
