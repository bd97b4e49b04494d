# rejected: spec.namespaceSelector
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
spec: {clusterRef: {name: events}, topicPrefixes: [shop.]}
