# rejected: spec.nodePools[0].firstNodeId
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, firstNodeId: -1, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
