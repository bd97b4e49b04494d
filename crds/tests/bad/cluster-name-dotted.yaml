# rejected: the name becomes part of Service names
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: my.events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
