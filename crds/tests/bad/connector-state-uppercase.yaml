# rejected: spec.state
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: orders}
spec:
  connectRef: {name: cdc}
  class: FileStreamSource
  state: PAUSED
