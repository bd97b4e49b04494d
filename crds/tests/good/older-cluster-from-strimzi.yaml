apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: legacy}
spec:
  nodePools:
  - {name: brokers, roles: [broker], replicas: 4, firstNodeId: 0, storage: {size: 20Gi}}
  - name: controllers
    roles: [controller]
    replicas: 3
    firstNodeId: 100
    storage: {size: 10Gi, deleteClaim: true}
  listeners:
  - {name: plain, port: 9092}
  - {name: l-http, port: 9093}
  - name: web
    port: 9094
    tls: true
    authentication: {type: scram-sha-512}
    type: sni
    host: kafka.example.com
    bootstrap: {host: bootstrap.kafka.example.com}
    ingressClass: nginx
    networkPolicy: [127.0.0.1/32]
  config: {default.replication.factor: 1, min.insync.replicas: 1}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: partner}
spec:
  clusterRef: {name: legacy}
  authentication: {type: tls-external}
  acls:
  - {topics: ['*'], groups: ['*'], transactionalIds: ['*'], operations: [All]}
  - {resource: {type: Cluster}, operations: [All]}
