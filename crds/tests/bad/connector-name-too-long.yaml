# rejected: use at most 128 characters
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: ccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc}
spec:
  connectRef: {name: cdc}
  class: FileStreamSource
