# A topic of the sample cluster. Deleting this resource retains the topic and its records, unless
# deletionPolicy is Delete.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata:
  name: orders
spec:
  clusterRef:
    name: events
  partitions: 3
  config:
    retention.ms: 604800000
