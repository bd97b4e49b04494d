# Confines each team to its namespace, so that it cannot change its KafkaTenant.
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: shop}
spec:
  sourceRepos: ['https://git.example.com/kafka.git']
  destinations:
  - {name: in-cluster, namespace: shop}
  namespaceResourceWhitelist:
  - {group: kafka.barnabas.dev, kind: KafkaTopic}
  - {group: kafka.barnabas.dev, kind: KafkaUser}
  - {group: kafka.barnabas.dev, kind: KafkaSchema}
  - {group: kafka.barnabas.dev, kind: KafkaConnect}
  - {group: kafka.barnabas.dev, kind: KafkaConnector}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: billing}
spec:
  sourceRepos: ['https://git.example.com/kafka.git']
  destinations:
  - {name: in-cluster, namespace: billing}
  namespaceResourceWhitelist:
  - {group: kafka.barnabas.dev, kind: KafkaTopic}
  - {group: kafka.barnabas.dev, kind: KafkaUser}
  - {group: kafka.barnabas.dev, kind: KafkaSchema}
