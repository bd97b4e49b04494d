# rejected: spec.nodePools[0].name
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: Brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
