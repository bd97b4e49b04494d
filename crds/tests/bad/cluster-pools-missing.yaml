# rejected: spec.nodePools
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  listeners: [{name: clients, port: 9092}]
