# rejected: cleanup.policy must be one of
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {cleanup.policy: compacted}}
