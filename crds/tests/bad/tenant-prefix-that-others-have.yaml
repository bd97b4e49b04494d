# rejected: {namespace} must be followed by '.' or '_'
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {name: shop}
# The namespace shop could name the topics of the namespace shop-two.
spec:
  clusterRef: {name: events}
  namespaceSelector: {}
  topicPrefixes: ['{namespace}-']
