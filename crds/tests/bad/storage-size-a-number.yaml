# rejected: a broker needs a volume of 64Mi
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 20}}]
  listeners: [{name: clients, port: 9092}]
