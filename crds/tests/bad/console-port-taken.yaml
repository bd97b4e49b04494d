# rejected: console uses the port 8083
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: secure, port: 8083, tls: true, authentication: {type: scram-sha-512}}
  console: {listener: secure}
