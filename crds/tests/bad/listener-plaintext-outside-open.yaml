# rejected: allowPlaintext is only for a listener with SCRAM
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: open, port: 9092, type: nodePort, allowPlaintext: true}]
