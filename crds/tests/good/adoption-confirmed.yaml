apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-confirmed}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi, volumeId: 0}}]
  listeners: [{name: plain, port: 9092}]
  adoption: {foreignNodes: [0]}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-confirmed}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi, volumeId: 0}}]
  listeners: [{name: plain, port: 9092}]
  adoption: {foreignNodes: [], confirmed: true}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: adoption-confirmed}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi, volumeId: 0}}]
  listeners: [{name: plain, port: 9092}]
  authorization: {type: simple, superUsers: [CN=admin]}
