# rejected: spec.caSecretName
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: secure, port: 9093, tls: true}]
  caSecretName: cert-manager/events-ca
