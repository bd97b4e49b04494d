# rejected: spec.source.authentication.username
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    tls: {}
    authentication: {type: plain, secretName: old, username: "a\nb"}
  topics: [orders]
