# Lets the mirror read the Strimzi cluster. The mirror writes nothing there.
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: mirror
  labels: {strimzi.io/cluster: shop}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
    - resource: {type: topic, name: '*'}
      operations: [Describe, DescribeConfigs, Read]
    - resource: {type: group, name: '*'}
      operations: [Describe]
    - resource: {type: cluster}
      operations: [Describe]
