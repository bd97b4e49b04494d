# rejected: storage cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  storage: {groupId: old, configTopic: old-configs, offsetTopic: old-offsets, statusTopic: old-status}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  storage: {groupId: old, configTopic: old-configs, offsetTopic: new-offsets, statusTopic: old-status}
