apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    authentication: {type: plain, secretName: old}
    allowPlaintext: true
  topics: [orders]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    authentication: {type: plain, secretName: old}
    tls: {}
  topics: [orders]
