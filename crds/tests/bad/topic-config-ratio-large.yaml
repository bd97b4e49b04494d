# rejected: min.cleanable.dirty.ratio must be a decimal number
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {min.cleanable.dirty.ratio: "1.5"}}
