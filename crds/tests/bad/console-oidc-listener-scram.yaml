# rejected: console.oidc.listener must name
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  console: {url: 'https://a.test', oidc: {listener: secure, clientId: web}}
