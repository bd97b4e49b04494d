# rejected: log.cleaner.io.buffer.load.factor must be a decimal number, quoted
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
  config: {log.cleaner.io.buffer.load.factor: high}
