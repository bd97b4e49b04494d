# rejected: is not a number of bytes
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi}, resources: {requests: {memory: lots}}}]
  listeners: [{name: clients, port: 9092}]
