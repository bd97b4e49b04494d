apiVersion: v2
name: barnabas-operator
description: The operator that runs Barnabas, Apache Kafka for Kubernetes without the JVM
type: application
# From 1.31 on, kubectl can also select KafkaTopics by spec.clusterRef.name.
kubeVersion: ">=1.30.0-0"
version: 0.6.0
appVersion: 0.6.0
