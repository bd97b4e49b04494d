# rejected: clusterRef cannot change
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}}
status: {topicId: Tq7V9pkhS4yWMJIE9zAKFQ}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: logs}}
status: {topicId: Tq7V9pkhS4yWMJIE9zAKFQ}
