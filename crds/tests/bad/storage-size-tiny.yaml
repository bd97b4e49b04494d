# rejected: a broker needs a volume of 64Mi or more
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Mi}}]
  listeners: [{name: clients, port: 9092}]
