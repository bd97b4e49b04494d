# rejected: use authentication tls, or remove clusterRef.namespace
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events, namespace: kafka}
  userName: CN=app,O=Example
  authentication: {type: tls-external}
