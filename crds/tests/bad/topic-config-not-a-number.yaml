# rejected: retention.ms must be an integer
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {retention.ms: 7d}}
