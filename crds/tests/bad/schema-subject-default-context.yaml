# rejected: spec.subject
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec:
  clusterRef: {name: events}
  schema: '"int"'
  subject: ":.:orders-value"
