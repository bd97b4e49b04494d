# rejected: spec.nodePools[0].roles[1]
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, roles: [broker, broker], storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
