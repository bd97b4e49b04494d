# rejected: placement requires partitions and replicas
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, partitions: 1, placement: {pools: [large]}}
