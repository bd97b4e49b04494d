# rejected: spec.config.cleanup.policy
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
spec: {clusterRef: {name: events}, config: {cleanup.policy: [compact, delete]}}
