apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events, namespace: kafka}
spec:
  # Without an image, an upgrade of the operator also upgrades the brokers.
  image: registry.example.com/barnabas/broker:VERSION
  nodePools:
  - name: control
    roles: [controller]
    replicas: 3
    storage: {size: 5Gi}
    resources:
      requests: {cpu: 250m, memory: 512Mi}
      limits: {memory: 512Mi}
    template:
      # By default, the spread over zones is only a preference.
      topologySpreadConstraints:
      - maxSkew: 1
        minDomains: 3
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {kafka.barnabas.dev/cluster: events, kafka.barnabas.dev/pool: control}
  - name: brokers
    roles: [broker]
    replicas: 3
    firstNodeId: 100
    storage: {size: 100Gi}
    # The memory includes the page cache. A CPU limit would delay heartbeats.
    resources:
      requests: {cpu: '1', memory: 2Gi}
      limits: {memory: 2Gi}
    template:
      topologySpreadConstraints:
      - maxSkew: 1
        minDomains: 3
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {kafka.barnabas.dev/cluster: events, kafka.barnabas.dev/pool: brokers}
  config:
    # Consumers that set client.rack to their zone read from a replica there.
    replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
  # Every listener authenticates its clients. Otherwise they would bypass the tenants' rules.
  listeners:
  - name: secure
    port: 9093
    tls: true
    authentication: {type: scram-sha-512}
  tieredStorage:
    url: s3://example-kafka/events
    region: eu-central-1
    credentialsSecretName: bucket
    backup:
      intervalSeconds: 300
      # Without these, backups reach back one hour.
      dailyGenerations: 7
      weeklyGenerations: 4
      # With a key, a restore keeps the CAs and passwords.
      encryptionKeySecretName: backup-key
  schemaRegistry: {}
  # Teams sign in as their KafkaUsers. create-topic shows the KafkaTopic to commit.
  console: {listener: secure, actions: [create-topic]}
