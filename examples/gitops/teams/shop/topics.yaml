apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: shop.public.orders}
spec:
  clusterRef: {name: events, namespace: kafka}
  partitions: 3
  config: {retention.bytes: 1073741824}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: shop.carts}
spec:
  clusterRef: {name: events, namespace: kafka}
  partitions: 3
  config: {retention.bytes: 1073741824, retention.ms: 86400000}
