# rejected: spec.tasks
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: orders}
spec:
  connectRef: {name: cdc}
  class: FileStreamSource
  tasks: 0
