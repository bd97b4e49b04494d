# rejected: connectRef cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: orders}
spec:
  connectRef: {name: cdc}
  class: FileStreamSource
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: orders}
spec:
  connectRef: {name: other}
  class: FileStreamSource
