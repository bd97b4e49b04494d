# rejected: would lose access
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: {type: service-account}}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: {type: service-account, serviceAccounts: [orders-worker]}}
