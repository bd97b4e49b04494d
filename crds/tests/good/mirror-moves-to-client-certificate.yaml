apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: mmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmm}
spec:
  connectRef: {name: cdc}
  source: {bootstrapServers: 'old.invalid:9092'}
  topics: [orders]
  engine: MirrorMaker2
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: mmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmm}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: old.invalid:9092
    tls: {}
    authentication: {type: tls, secretName: old}
  topics: [orders]
  engine: MirrorMaker2
  groups: []
