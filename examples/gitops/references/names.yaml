# `secrets` of a KafkaConnect is left out: connectors name those Secrets inside their configs.
nameReference:
- kind: Secret
  fieldSpecs:
  - {kind: KafkaCluster, path: spec/caSecretName}
  - {kind: KafkaCluster, path: spec/console/oidc/clientSecret/name}
  - {kind: KafkaCluster, path: spec/imagePullSecrets/name}
  - {kind: KafkaCluster, path: spec/listeners/authentication/clientCaSecretName}
  - {kind: KafkaCluster, path: spec/listeners/authentication/oauth/caSecretName}
  - {kind: KafkaCluster, path: spec/listeners/certificate}
  - {kind: KafkaCluster, path: spec/nodePools/template/env/valueFrom/secretKeyRef/name}
  - {kind: KafkaCluster, path: spec/nodePools/template/sidecars/env/valueFrom/secretKeyRef/name}
  - {kind: KafkaCluster, path: spec/nodePools/template/volumes/secret/secretName}
  - {kind: KafkaCluster, path: spec/restoreFrom/caSecretName}
  - {kind: KafkaCluster, path: spec/restoreFrom/credentialsSecretName}
  - {kind: KafkaCluster, path: spec/restoreFrom/encryptionKeySecretName}
  - {kind: KafkaCluster, path: spec/tieredStorage/backup/encryptionKeySecretName}
  - {kind: KafkaCluster, path: spec/tieredStorage/caSecretName}
  - {kind: KafkaCluster, path: spec/tieredStorage/credentialsSecretName}
  - {kind: KafkaClusterLink, path: spec/source/authentication/secretName}
  - {kind: KafkaClusterLink, path: spec/source/oauth/ca/secretName}
  - {kind: KafkaClusterLink, path: spec/source/oauth/secretName}
  - {kind: KafkaClusterLink, path: spec/source/tls/ca/secretName}
  - {kind: KafkaConnect, path: spec/imagePullSecrets/name}
  - {kind: KafkaConnect, path: spec/template/env/valueFrom/secretKeyRef/name}
  - {kind: KafkaConnect, path: spec/template/sidecars/env/valueFrom/secretKeyRef/name}
  - {kind: KafkaConnect, path: spec/template/volumes/secret/secretName}
  - {kind: KafkaMirror, path: spec/source/authentication/secretName}
  - {kind: KafkaMirror, path: spec/source/tls/ca/secretName}
  - {kind: KafkaUser, path: spec/authentication/passwordFrom/name}
- kind: ConfigMap
  fieldSpecs:
  - {kind: KafkaCluster, path: spec/nodePools/template/env/valueFrom/configMapKeyRef/name}
  - {kind: KafkaCluster, path: spec/nodePools/template/sidecars/env/valueFrom/configMapKeyRef/name}
  - {kind: KafkaCluster, path: spec/nodePools/template/volumes/configMap/name}
  - {kind: KafkaConnect, path: spec/template/env/valueFrom/configMapKeyRef/name}
  - {kind: KafkaConnect, path: spec/template/sidecars/env/valueFrom/configMapKeyRef/name}
  - {kind: KafkaConnect, path: spec/template/volumes/configMap/name}
  - {kind: KafkaSchema, path: spec/schemaFrom/configMapKeyRef/name}
