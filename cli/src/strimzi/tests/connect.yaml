apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: pipes, namespace: messaging, labels: {strimzi.io/cluster: events}}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: shop., patternType: prefix}, operations: [Read, Write]}
      - {resource: {type: topic, name: audit}, operations: [Describe]}
      - {resource: {type: topic, name: hr., patternType: prefix}, operation: Read}
      - {resource: {type: topic, name: hr.salaries}, operations: [Read], type: deny}
      - {resource: {type: group, name: connect-, patternType: prefix}, operations: [Read]}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata:
  name: cdc
  namespace: messaging
  annotations: {strimzi.io/use-connector-resources: "true"}
spec:
  version: 3.9.0
  replicas: 2
  bootstrapServers: events-kafka-bootstrap.messaging.svc:9093
  tls:
    trustedCertificates: [{secretName: events-cluster-ca-cert, certificate: ca.crt}]
  authentication:
    type: scram-sha-512
    username: pipes
    passwordSecret: {secretName: pipes, password: password}
  config:
    group.id: cdc
    offset.storage.topic: cdc-offsets
    offset.flush.interval.ms: 5000
    value.converter.schemas.enable: false
    value.converter.basic.auth.user.info: registry:hunter2
    producer.ssl.protocol: TLSv1.3
    config.providers: k8s,vault
    config.providers.k8s.class: io.strimzi.kafka.KubernetesSecretConfigProvider
    config.providers.vault.class: com.example.VaultProvider
    config.providers.vault.param.token: hunter2
  resources: {limits: {memory: 2Gi}}
  jvmOptions: {-Xmx: 1g}
  logging: {type: inline, loggers: {rootLogger.level: WARN}}
  build:
    output: {type: docker, image: "registry.example/cdc:7"}
    plugins:
      - name: debezium_postgres
        artifacts: [{type: tgz, url: "https://ci:hunter2@files.example/postgres.tgz"}]
  plugins:
    - name: jdbc
      artifacts: [{type: image, reference: "registry.example/jdbc:2", pullPolicy: Always}]
  externalConfiguration:
    env:
      - {name: DB_USER, valueFrom: {secretKeyRef: {name: shop-db, key: user}}}
    volumes:
      - {name: legacy, secret: {secretName: legacy}}
  template:
    connectContainer:
      env: [{name: DB_HOST, value: db.shop.svc}, {name: API_TOKEN, value: hunter2}]
      volumeMounts: [{name: certificates, mountPath: /mnt/certificates}]
    pod:
      imagePullSecrets: [{name: registry}]
      volumes:
        - name: certificates
          secret: {secretName: db-tls, items: [{key: ca.crt, path: root.pem}]}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: pipes, operator: Exists}]}]
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector: {matchLabels: {strimzi.io/name: cdc-connect}}
              topologyKey: kubernetes.io/hostname
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: {name: shop, namespace: messaging, labels: {strimzi.io/cluster: cdc}}
spec:
  class: io.debezium.connector.postgresql.PostgresConnector
  tasksMax: 1
  autoRestart: {maxRestarts: 5}
  config:
    database.hostname: ${env:DB_HOST}
    database.port: 5432
    database.user: ${env:DB_USER}
    database.password: ${k8s:messaging/shop-db:password}
    database.sslrootcert: /mnt/certificates/root.pem
    database.dbname: ${directory:/opt/kafka/external-configuration/legacy:name}
    topic.prefix: shop
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: {name: reports, namespace: messaging, labels: {strimzi.io/cluster: cdc}}
spec:
  class: io.debezium.connector.jdbc.JdbcSinkConnector
  pause: true
  config:
    tasks.max: "4"
    topics: shop.orders
    table.name.format: copy_${topic}
    connection.url: jdbc:postgresql://${vault:db:host}/${env:API_TOKEN}
    connection.username: ${file:/opt/kafka/external-configuration/legacy/db.properties:user}
    connection.password: hunter2
