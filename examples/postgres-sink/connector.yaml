apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata:
  name: reports
spec:
  connectRef: {name: cdc}
  class: io.debezium.connector.jdbc.JdbcSinkConnector
  config:
    topics: shop.db.public.orders
    connection.url: jdbc:postgresql://postgres/reports
    connection.username: reports
    connection.password: ${secret:reports:password}
    collection.name.format: orders
    primary.key.mode: record_key
    insert.mode: upsert
    delete.enabled: true
    # Creates the table, and adds new columns.
    schema.evolution: basic
