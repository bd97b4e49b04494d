# rejected: the name is part of pod and Service names
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: shop.cdc}
spec:
  clusterRef: {name: events}
