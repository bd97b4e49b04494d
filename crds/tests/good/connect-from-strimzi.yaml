apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  replicas: 0
  storage:
    groupId: cdc
    configTopic: connect-cluster-configs
    offsetTopic: cdc-offsets
    statusTopic: connect-cluster-status
  config:
    exactly.once.source.support: disabled
    key.converter: org.apache.kafka.connect.json.JsonConverter
    value.converter: org.apache.kafka.connect.json.JsonConverter
    value.converter.schemas.enable: false
    offset.flush.interval.ms: 5000
  access: {topics: [shop.*], groups: [connect-*]}
  secrets: [db-tls, legacy, reports-imported, shop-db]
  pluginMount: ImageVolume
  plugins:
    - name: debezium-postgres
      image: registry.example/cdc:7
      path: /opt/kafka/plugins/debezium_postgres
    - {name: jdbc, image: "registry.example/jdbc:2", path: /}
  imagePullSecrets: [{name: registry}]
  logLevel: Warn
  resources: {limits: {memory: 2Gi}}
  template:
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms: [{matchExpressions: [{key: pipes, operator: Exists}]}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: shop, annotations: {kafka.barnabas.dev/adopt: "true"}}
spec:
  connectRef: {name: cdc}
  class: io.debezium.connector.postgresql.PostgresConnector
  tasks: 1
  autoRestart: true
  config:
    database.hostname: db.shop.svc
    database.port: 5432
    database.user: ${secret:shop-db:user}
    database.password: ${secret:shop-db:password}
    database.sslrootcert: ${secretFile:db-tls:ca.crt}
    database.dbname: ${secret:legacy:name}
    topic.prefix: shop
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {name: reports, annotations: {kafka.barnabas.dev/adopt: "true"}}
spec:
  connectRef: {name: cdc}
  class: io.debezium.connector.jdbc.JdbcSinkConnector
  tasks: 4
  state: paused
  autoRestart: false
  config:
    topics: shop.orders
    consumer.override.group.id: connect-reports
    table.name.format: copy_${topic}
    connection.url: jdbc:postgresql://${secret:reports-imported:connection.url}/${secret:reports-imported:connection.url.2}
    connection.username: ${secret:reports-imported:connection.username}
    connection.password: ${secret:reports-imported:connection.password}
