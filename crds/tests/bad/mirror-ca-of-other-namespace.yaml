# rejected: spec.source.tls.ca.secretName
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    tls: {ca: {secretName: kafka/ca}}
  topics: [orders]
