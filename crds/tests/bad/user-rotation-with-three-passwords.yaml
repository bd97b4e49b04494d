# rejected: lower overlapHours, or raise everyDays
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512, rotation: {everyDays: 1, overlapHours: 48}}
