apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: billing.invoices}
spec:
  clusterRef: {name: events, namespace: kafka}
  partitions: 3
  config: {retention.bytes: 1073741824}
