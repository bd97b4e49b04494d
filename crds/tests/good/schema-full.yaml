apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec:
  clusterRef: {name: events}
  subject: ":.sales:orders-value"
  type: PROTOBUF
  schemaFrom: {configMapKeyRef: {name: schemas, key: order.proto}}
  references:
  - {name: shop/money.proto, subject: shop/money.proto, version: 2}
  - {name: address.proto, subject: address}
  compatibility: FULL_TRANSITIVE
  deletionPolicy: Delete
