# rejected: spec.storage.groupId
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  storage: {groupId: a b, configTopic: old-configs, offsetTopic: old-offsets, statusTopic: old-status}
