# rejected: segment.bytes must be an integer from 1048576
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {segment.bytes: 100}}
