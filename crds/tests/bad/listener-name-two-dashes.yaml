# rejected: listener names must consist of lower-case letters, digits and single '-'
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: a--b, port: 9092}]
