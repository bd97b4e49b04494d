# rejected: spec.storage.offsetTopic
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  storage: {groupId: old, configTopic: old-configs, statusTopic: old-status}
