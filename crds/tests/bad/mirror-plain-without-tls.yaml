# rejected: SASL/PLAIN would send the password unencrypted
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    authentication: {type: plain, secretName: old}
  topics: [orders]
