apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc}
spec:
  connectRef: {name: cdc}
  class: FileStreamSource
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc}
spec:
  connectRef: {name: cdc}
  class: FileStreamSource
  state: stopped
