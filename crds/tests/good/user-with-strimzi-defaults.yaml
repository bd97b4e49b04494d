apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls:
  - {resource: {type: Topic, name: orders, patternType: literal}, operations: [Read], type: allow}
  - {topics: [salaries], operations: [All], type: deny, permission: Deny}
