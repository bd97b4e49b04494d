apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata:
  name: cdc
spec:
  clusterRef: {name: events, namespace: kafka}
  replicas: 2
  plugins:
  - name: debezium-postgres
    image: localhost/debezium-postgres:3.7.1
  secrets: [postgres]
