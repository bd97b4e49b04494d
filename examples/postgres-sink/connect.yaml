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
  - name: debezium-jdbc
    image: localhost/debezium-jdbc:3.6.0
  secrets: [postgres, reports]
  config:
    # Both plugins have service manifests, so the workers need not scan their classes.
    plugin.discovery: service_load
