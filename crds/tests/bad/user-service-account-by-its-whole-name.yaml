# rejected: set authentication.type to service-account
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec:
  clusterRef: {name: events}
  userName: system:serviceaccount:kafka:orders-app
  authentication: {type: tls-external}
