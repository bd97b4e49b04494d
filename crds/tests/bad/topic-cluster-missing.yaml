# rejected: spec.clusterRef
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {partitions: 3}
