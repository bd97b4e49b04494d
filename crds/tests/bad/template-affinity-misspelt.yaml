# rejected: nodeAfinity
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi}, template: {affinity: {nodeAfinity: {}}}}]
  listeners: [{name: clients, port: 9092}]
