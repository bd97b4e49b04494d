# rejected: must not exceed 51 characters together
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee}
spec:
  nodePools: [{name: a-pool-of-brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
