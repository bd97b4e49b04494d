apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: orders}
spec:
  connectRef: {name: cdc}
  class: io.debezium.connector.postgresql.PostgresConnector
  tasks: 2
  config:
    database.hostname: orders-db
    database.port: 5432
    database.password: ${secret:orders-db:password}
    tombstones.on.delete: false
    sample.ratio: 0.5
  state: paused
  autoRestart: false
