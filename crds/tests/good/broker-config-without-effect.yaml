apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: without-effect}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: clients, port: 9092}]
  config:
    group.coordinator.rebalance.protocols: classic,consumer
    log.preallocate: "true"
    transaction.two.phase.commit.enable: "true"
