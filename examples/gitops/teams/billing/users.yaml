apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: invoicer}
spec:
  clusterRef: {name: events, namespace: kafka}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: [shop.public.orders], operations: [Read]}
  - {topics: [billing.invoices], operations: [Read, Write]}
  - {groups: [billing.invoicer], operations: [Read]}
  quotas: {producerByteRate: 1000000, consumerByteRate: 2000000}
