# rejected: spec.connectRef.name
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: orders}
spec:
  connectRef: {name: kafka.cdc}
  class: FileStreamSource
