apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: pods, port: 9093, tls: true, authentication: {type: service-account}}]
  defaultUserQuotas: {producerByteRate: 1048576, requestPercentage: 10}
