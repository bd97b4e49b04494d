apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events, namespace: kafka}
spec:
  nodePools:
  - name: brokers
    replicas: 3
    storage: {size: 50Gi}
  # Every listener authenticates its clients. Otherwise they would bypass the tenants' rules.
  listeners:
  - name: secure
    port: 9093
    tls: true
    authentication: {type: scram-sha-512}
  schemaRegistry: {}
  # Teams sign in as their KafkaUsers. create-topic shows the KafkaTopic to commit.
  console: {listener: secure, actions: [create-topic]}
