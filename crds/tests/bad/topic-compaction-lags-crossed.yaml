# rejected: min.compaction.lag.ms is greater
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {min.compaction.lag.ms: 1000, max.compaction.lag.ms: 10}}
