# rejected: authorization requires layout: Strimzi
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: authorization-without}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}}]
  listeners: [{name: plain, port: 9092}]
  authorization: {type: none}
