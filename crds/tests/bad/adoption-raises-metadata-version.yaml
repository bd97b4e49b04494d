# rejected: confirm the adoption before
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-raises-metada}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
  adoption: {foreignNodes: [0]}
  metadataVersion: 4.3-IV0
