# rejected: spec.nodePools[0].roles[0]
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, roles: [leader], storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
