# rejected: connectRef cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source: {bootstrapServers: 'old.invalid:9092'}
  topics: [orders]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: other}
  source: {bootstrapServers: 'old.invalid:9092'}
  topics: [orders]
