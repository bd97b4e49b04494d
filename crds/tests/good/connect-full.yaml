apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  replicas: 3
  plugins:
  - {name: postgres, image: 'registry.example.com/plugins/postgres:3'}
  - {name: avro, image: 'registry.example.com/plugins/avro:8', path: /usr/share/java/avro-8.0/}
  - {name: s3, image: 'registry.example.com/plugins/s3:1', path: /}
  pluginMount: ImageVolume
  secrets: [orders-db, 'cdc-*']
  config:
    value.converter.schemas.enable: false
    offset.flush.interval.ms: 10000
    key.converter: org.apache.kafka.connect.storage.StringConverter
  access: {topics: [orders, 'cdc.*'], groups: ['billing-*']}
  quotas: {producerByteRate: 1000000}
  storage: {groupId: old, configTopic: old-configs, offsetTopic: old-offsets, statusTopic: old-status}
  resources: {requests: {cpu: 500m, memory: 2Gi}, limits: {memory: 2Gi}}
  template: {metadata: {labels: {team: shop}}}
  logLevel: Warn
  image: registry.example.com/kafka:4.3.1
  imagePullPolicy: Always
  imagePullSecrets: [{name: registry}]
