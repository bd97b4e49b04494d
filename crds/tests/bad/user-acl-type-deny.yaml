# rejected: replace it with permission: Deny
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls: [{topics: [salaries], operations: [All], type: deny}]
