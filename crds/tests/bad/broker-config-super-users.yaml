# rejected: super.users is managed by the operator: grant access with the acls
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9093, tls: true}]
  config: {super.users: 'User:admin'}
