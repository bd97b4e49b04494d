# rejected: has an unknown field: use only clusterRef, config, deletionPolicy, partitions
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, partition: 3}
