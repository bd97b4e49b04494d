# rejected: compression.gzip.level must be an integer from 1 to 9, or -1
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
  config: {compression.gzip.level: 0}
