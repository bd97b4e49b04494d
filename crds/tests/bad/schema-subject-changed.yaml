# rejected: subject cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec:
  clusterRef: {name: events}
  schema: '"int"'
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec:
  clusterRef: {name: events}
  schema: '"int"'
  subject: other
