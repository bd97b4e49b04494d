# rejected: must stay those of Strimzi
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-changes-autho}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
  adoption: {foreignNodes: [0]}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-changes-autho}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
  adoption: {foreignNodes: [0]}
  authorization: {type: none}
