# rejected: revoke requires a credential that the operator issues
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: tls-external, revoke: 1}
