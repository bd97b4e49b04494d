# rejected: spec.source.bootstrapServers
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source: {bootstrapServers: 'SSL://old.invalid:9093'}
  topics: [orders]
