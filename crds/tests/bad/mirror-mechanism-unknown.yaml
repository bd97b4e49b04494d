# rejected: spec.source.authentication.type
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    authentication: {type: oauth, secretName: old}
  topics: [orders]
