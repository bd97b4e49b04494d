# A copy of the team's resources whose records end with its namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# Give each preview its own namespace. Nothing else needs to change.
namespace: shop-preview
resources:
- namespace.yaml
- ../shop
patches:
- target: {kind: KafkaTopic|KafkaSchema}
  patch: |
    - {op: add, path: /spec/deletionPolicy, value: Delete}
# The namespace replaces the first part of each Kafka name.
replacements:
- source: {kind: Namespace, fieldPath: metadata.name}
  targets:
  - select: {kind: KafkaTopic}
    fieldPaths: [metadata.name]
    options: {delimiter: ., index: 0}
  - select: {kind: KafkaSchema}
    fieldPaths: [metadata.name]
    options: {delimiter: ., index: 0}
  - select: {kind: KafkaUser}
    fieldPaths: [spec.acls.*.topics.*, spec.acls.*.groups.*]
    options: {delimiter: ., index: 0}
