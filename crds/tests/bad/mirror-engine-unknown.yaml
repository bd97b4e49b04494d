# rejected: spec.engine
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source: {bootstrapServers: 'old.invalid:9092'}
  topics: [orders]
  engine: MirrorMaker1
