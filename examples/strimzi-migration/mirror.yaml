apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata:
  name: migration
spec:
  clusterRef: {name: shop}
  secrets: [strimzi]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata:
  name: strimzi
spec:
  connectRef: {name: migration}
  source:
    bootstrapServers: shop-kafka-bootstrap.strimzi.svc:9093
    tls:
      ca: {secretName: strimzi}
    authentication: {type: scram-sha-512, username: mirror, secretName: strimzi}
  topics: [orders]
  groups: [billing]
