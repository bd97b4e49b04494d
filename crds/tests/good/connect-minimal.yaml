apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cccccccccccccccccccccccccccccccccccccccc}
spec:
  clusterRef: {name: events}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cccccccccccccccccccccccccccccccccccccccc}
spec:
  clusterRef: {name: events}
  replicas: 0
