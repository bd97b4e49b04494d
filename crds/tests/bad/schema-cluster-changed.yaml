# rejected: clusterRef cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec: {clusterRef: {name: events}, schema: '"int"'}
status: {id: 1}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec: {clusterRef: {name: logs}, schema: '"int"'}
status: {id: 1}
