# rejected: write it like 20Gi
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 20GB}}]
  listeners: [{name: clients, port: 9092}]
