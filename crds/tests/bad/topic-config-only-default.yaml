# rejected: preallocate must keep its default: only 'false'
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec:
  clusterRef: {name: events}
  config: {preallocate: "true"}
