# rejected: storage.volumeId cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: storage-volume-id-chan}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi, volumeId: 0}}]
  listeners: [{name: plain, port: 9092}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: storage-volume-id-chan}
spec:
  layout: Strimzi
  clusterId: W4SffVPhQFumCqohLai8Fg
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
