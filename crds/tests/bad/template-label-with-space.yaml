# rejected: owner
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}, template: {metadata: {labels: {owner: team a}}}}]
  listeners: [{name: clients, port: 9092}]
