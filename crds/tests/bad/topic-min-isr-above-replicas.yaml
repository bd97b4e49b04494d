# rejected: min.insync.replicas is greater than replicas
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, replicas: 1, config: {min.insync.replicas: 2}}
