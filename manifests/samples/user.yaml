# An application that produces to and consumes from topics with the prefix orders. The operator
# writes its connection settings to the Secret orders-app.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata:
  name: orders-app
spec:
  clusterRef:
    name: events
  authentication:
    type: scram-sha-512
  acls:
  - topics: [orders*]
    operations: [Read, Write]
  - groups: [orders-app]
    operations: [Read]
