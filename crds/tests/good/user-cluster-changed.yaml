apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: {type: scram-sha-512}}
status: {secretName: orders-app, clusterRef: {name: events, namespace: kafka}}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: logs}, authentication: {type: scram-sha-512}}
status: {secretName: orders-app, clusterRef: {name: events, namespace: kafka}}
