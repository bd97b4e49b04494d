# rejected: spec.nodePools[0].storage
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a}]
  listeners: [{name: clients, port: 9092}]
