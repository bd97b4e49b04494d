# rejected: spec.topics[0]
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source: {bootstrapServers: 'old.invalid:9092'}
  topics: ['orders|payments']
