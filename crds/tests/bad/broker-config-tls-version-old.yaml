# rejected: ssl.enabled.protocols must be one of
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9093, tls: true}]
  config: {ssl.enabled.protocols: TLSv1.1}
