# rejected: the name is part of pod and Service names
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: ccccccccccccccccccccccccccccccccccccccccc}
spec:
  clusterRef: {name: events}
