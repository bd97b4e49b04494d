# rejected: console.listener must name
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: open, port: 9092, tls: true}
  console: {listener: open}
