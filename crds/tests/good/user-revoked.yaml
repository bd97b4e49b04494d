apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: revoked}
spec:
  clusterRef: {name: events}
  authentication: {type: tls, revoke: 1}
