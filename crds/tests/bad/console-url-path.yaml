# rejected: console.url must be
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  console: {listener: secure, url: 'https://a.test/kafka'}
