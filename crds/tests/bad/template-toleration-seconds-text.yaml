# rejected: tolerationSeconds
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi}, template: {tolerations: [{key: x, tolerationSeconds: soon}]}}]
  listeners: [{name: clients, port: 9092}]
