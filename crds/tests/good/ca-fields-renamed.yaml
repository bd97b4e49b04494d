apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - name: secure
    port: 9093
    tls: true
    authentication: {type: tls, authority: partners}
  authority: events-ca
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - name: secure
    port: 9093
    tls: true
    authentication: {type: tls, authority: partners, clientCaSecretName: partners}
  authority: events-ca
  caSecretName: events-ca
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - name: secure
    port: 9093
    tls: true
    authentication: {type: tls, clientCaSecretName: partners}
  caSecretName: events-ca
