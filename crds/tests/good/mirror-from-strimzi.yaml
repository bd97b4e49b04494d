apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: inbound}
spec:
  clusterRef: {name: events}
  replicas: 0
  secrets: [west-ca, west-mirror]
  config:
    exactly.once.source.support: enabled
    header.converter: org.apache.kafka.connect.converters.ByteArrayConverter
    key.converter: org.apache.kafka.connect.converters.ByteArrayConverter
    value.converter: org.apache.kafka.connect.converters.ByteArrayConverter
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: inbound-eu-west}
spec:
  connectRef: {name: inbound}
  source:
    bootstrapServers: west-kafka-bootstrap.messaging.svc:9093
    tls: {ca: {secretName: west-ca, key: ca.crt}}
    authentication:
      {type: scram-sha-512, secretName: west-mirror, username: mirror, passwordKey: password}
  topics: [orders, shop.*]
  excludeTopics: ["*-test"]
  groups: ["*"]
  excludeGroups: [connect-*]
  mirrorMaker:
    tasks: 8
    sourceConfig: {offset.lag.max: 10}
    checkpointConfig: {sync.group.offsets.interval.seconds: 20}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: inbound-eu-west-1}
spec:
  connectRef: {name: inbound}
  source:
    bootstrapServers: west-kafka-bootstrap.messaging.svc:9093
    tls: {ca: {secretName: west-ca, key: ca.crt}}
    authentication:
      {type: scram-sha-512, secretName: west-mirror, username: mirror, passwordKey: password}
  topics: [logs]
  groups: []
  state: stopped
  mirrorMaker: {tasks: 1}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: partner}
spec:
  clusterRef: {name: events, namespace: central}
  replicas: 0
  secrets: [acme]
  config:
    exactly.once.source.support: disabled
    header.converter: org.apache.kafka.connect.converters.ByteArrayConverter
    key.converter: org.apache.kafka.connect.converters.ByteArrayConverter
    value.converter: org.apache.kafka.connect.converters.ByteArrayConverter
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: partner-acme}
spec:
  connectRef: {name: partner}
  source:
    bootstrapServers: kafka.acme.example:9094
    tls: {}
    authentication: {type: tls, secretName: acme, certificateKey: user.crt, privateKeyKey: user.key}
  topics: ["*"]
  groups: []
  mirrorMaker: {tasks: 1}
