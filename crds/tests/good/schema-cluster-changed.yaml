apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec: {clusterRef: {name: events}, schema: '"int"'}
status: {id: 1, clusterRef: {name: events, namespace: kafka}}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: orders-value}
spec: {clusterRef: {name: logs}, schema: '"int"'}
status: {id: 1, clusterRef: {name: events, namespace: kafka}}
