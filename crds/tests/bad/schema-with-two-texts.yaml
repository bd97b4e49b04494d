# rejected: exactly one of schema and schemaFrom
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec:
  clusterRef: {name: events}
  schema: '"int"'
  schemaFrom: {configMapKeyRef: {name: schemas, key: order.proto}}
