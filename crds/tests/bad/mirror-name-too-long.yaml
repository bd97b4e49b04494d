# rejected: use at most 63 characters
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: mmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmm}
spec:
  connectRef: {name: cdc}
  source: {bootstrapServers: 'old.invalid:9092'}
  topics: [orders]
