# rejected: use console, schemaRegistry or restProxy
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
  config: {schema.registry.takeover: "true"}
