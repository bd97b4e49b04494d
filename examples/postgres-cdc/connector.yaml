apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata:
  name: orders
spec:
  connectRef: {name: cdc}
  class: io.debezium.connector.postgresql.PostgresConnector
  config:
    database.hostname: postgres
    database.dbname: shop
    database.user: debezium
    database.password: ${secret:postgres:password}
    plugin.name: pgoutput
    publication.name: debezium
    topic.prefix: shop.db
    exactly.once.support: required
