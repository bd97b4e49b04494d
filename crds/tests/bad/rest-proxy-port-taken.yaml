# rejected: restProxy uses the port 8082
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 8082}]
  restProxy: {}
