# rejected: spec.plugins[0].path
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {name: cdc}
spec:
  clusterRef: {name: events}
  plugins: [{name: db, image: 'a:1', path: plugin}]
