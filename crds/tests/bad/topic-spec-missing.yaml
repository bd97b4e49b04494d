# rejected: spec
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {name: orders}
