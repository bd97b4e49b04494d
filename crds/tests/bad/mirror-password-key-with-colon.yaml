# rejected: spec.source.authentication.passwordKey
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    tls: {}
    authentication: {type: plain, secretName: old, passwordKey: 'a:b'}
  topics: [orders]
