# rejected: terminationGracePeriodSeconds
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi}, template: {terminationGracePeriodSeconds: 1}}]
  listeners: [{name: clients, port: 9092}]
