# rejected: spec.imagePullSecrets[0].name
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  imagePullSecrets: [{name: 'pull-*'}]
