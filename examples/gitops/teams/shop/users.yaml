apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: checkout}
spec:
  clusterRef: {name: events, namespace: kafka}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: [shop.carts], operations: [Read, Write]}
  - {topics: [shop.public.orders], operations: [Write]}
  - {groups: [shop.checkout], operations: [Read]}
  quotas: {producerByteRate: 1000000, consumerByteRate: 2000000}
