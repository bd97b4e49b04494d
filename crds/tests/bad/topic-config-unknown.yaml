# rejected: retention is not a topic config
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {retention: 1000}}
