# rejected: log.retention.ms is a broker config
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {log.retention.ms: 1000}}
