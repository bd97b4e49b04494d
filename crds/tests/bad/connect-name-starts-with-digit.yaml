# rejected: the name is part of pod and Service names
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: 1cdc}
spec:
  clusterRef: {name: events}
