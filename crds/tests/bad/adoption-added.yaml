# rejected: adoption cannot be added
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-added}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-added}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
  adoption: {foreignNodes: [0]}
