# Three combined broker and controller nodes, spread across zones. Clients need a KafkaUser, and all
# traffic is encrypted. Omit replicas for a single broker.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata:
  name: events
spec:
  nodePools:
  - name: brokers
    replicas: 3
    storage:
      size: 1Gi
  config:
    # Consumers that set client.rack to their zone read from a replica there. Java producers 4.4
    # that also set partitioner.rack.aware=true send records without keys to leaders there.
    replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
  balancing:
    mode: Auto
  listeners:
  - name: secure
    port: 9093
    tls: true
    authentication:
      type: scram-sha-512
  schemaRegistry: {}
  restProxy: {}
  console:
    listener: secure
    actions: [produce, resend, reset-offsets, create-topic]
