# rejected: spec.image
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  image: 'apache/kafka: 4.3.1'
