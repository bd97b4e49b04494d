# rejected: remove everyDays and request from rotation
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512, passwordFrom: {name: mine}, rotation: {everyDays: 30}}
