# rejected: reserved for the operator: choose another prefix
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi}, template: {metadata: {labels: {app.kubernetes.io/name: mine}}}}]
  listeners: [{name: clients, port: 9092}]
