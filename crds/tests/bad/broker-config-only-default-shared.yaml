# rejected: log.local.retention.ms must keep its default: only '-2'
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
  config: {log.local.retention.ms: 3000}
