# rejected: spec.config.log.cleaner.min.cleanable.ratio
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
  config: {log.cleaner.min.cleanable.ratio: 0.3}
