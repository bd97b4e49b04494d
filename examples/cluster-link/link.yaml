apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaClusterLink
metadata: {name: shop, namespace: kafka}
spec:
  clusterRef: {name: events}
  source:
    bootstrapServers: old-kafka-bootstrap.legacy.svc:9093
    tls:
      ca: {secretName: old-cluster}
    authentication: {type: scram-sha-512, secretName: old-cluster}
  topics: ['shop.*']
  # Kafka Streams deletes these records once it has processed them.
  followLogStart: ['*-repartition']
  state: Mirroring
