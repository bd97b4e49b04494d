apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: scram, port: 9092, allowPlaintext: true, authentication: {type: scram-sha-512}, type: nodePort}]
