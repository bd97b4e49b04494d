apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata: {name: inbound, namespace: messaging}
spec:
  connectCluster: here
  clusters:
    - alias: EU_West
      bootstrapServers: west-kafka-bootstrap:9093
      tls:
        trustedCertificates: [{secretName: west-ca, pattern: "*.crt"}]
      authentication:
        type: scram-sha-512
        username: mirror
        passwordSecret: {secretName: west-mirror, password: password}
      config: {ssl.truststore.password: hunter2}
    - alias: here
      bootstrapServers: events-kafka-bootstrap:9092
      config: {group.id: inbound, exactly.once.source.support: enabled}
  mirrors:
    - sourceCluster: EU_West
      targetCluster: here
      topicsPattern: orders|shop\..*
      topicsBlacklistPattern: .*-test
      sourceConnector:
        tasksMax: 8
        config:
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
          offset-syncs.topic.location: source
          offset.lag.max: 10
      checkpointConnector:
        config: {sync.group.offsets.enabled: "true", sync.group.offsets.interval.seconds: 20}
      heartbeatConnector: {}
    - sourceCluster: EU_West
      targetCluster: here
      sourceConnector:
        state: stopped
        config:
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
          topics: logs
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata: {name: partner, namespace: messaging}
spec:
  replicas: 1
  target:
    alias: here
    bootstrapServers: events-kafka-bootstrap.central.svc:9092
    groupId: partner
    configStorageTopic: partner-configs
    offsetStorageTopic: partner-offsets
    statusStorageTopic: partner-status
  mirrors:
    - source:
        alias: acme
        bootstrapServers: kafka.acme.example:9094
        tls: {}
        authentication:
          type: tls
          certificateAndKey: {secretName: acme, certificate: user.crt, key: user.key}
      sourceConnector:
        config:
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
          sync.topic.acls.enabled: false
      checkpointConnector: {tasksMax: 1}
