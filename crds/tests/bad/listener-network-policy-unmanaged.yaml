# rejected: not enforced with networkPolicy: Unmanaged
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  networkPolicy: Unmanaged
  listeners: [{name: clients, port: 9092, networkPolicy: [shop]}]
