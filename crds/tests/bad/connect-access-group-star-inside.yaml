# rejected: spec.access.groups[0]
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  access: {groups: ['*-billing']}
