{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: kafkaschemas.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaSchema
    plural: kafkaschemas
    shortNames:
    - ksc
    singular: kafkaschema
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the schema is registered
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Name of the KafkaCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: Subject in the registry
      jsonPath: .status.subject
      name: Subject
      type: string
    - description: Format of the schema
      jsonPath: .spec.type
      name: Type
      type: string
    - description: Version of the last registered schema
      jsonPath: .status.version
      name: Version
      type: integer
    - description: ID of the last registered schema
      jsonPath: .status.id
      name: ID
      type: integer
    - description: Reason why reconciliation is stalled, if it is
      jsonPath: .status.conditions[?(@.type=="Stalled")].reason
      name: Stalled
      type: string
    - description: Message of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: KafkaSchema registers a schema under a subject in the Schema Registry of a KafkaCluster. Each compatible change adds a version.
        properties:
          spec:
            description: The desired state of a subject.
            properties:
              clusterRef:
                description: The KafkaCluster, which must have `schemaRegistry`. After a change, the subject in the previous cluster is kept.
                properties:
                  name:
                    description: Name of the KafkaCluster.
                    maxLength: 40
                    minLength: 1
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: Namespace of the KafkaCluster. Defaults to the namespace of this resource. A different namespace must contain a KafkaTenant that grants access.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              compatibility:
                description: The compatibility level of the subject, which is set before the schema is registered. If omitted, the operator does not manage it, and a new subject inherits the registry's level (`BACKWARD` by default). Removing the field restores the inherited level.
                enum:
                - BACKWARD
                - BACKWARD_TRANSITIVE
                - FORWARD
                - FORWARD_TRANSITIVE
                - FULL
                - FULL_TRANSITIVE
                - NONE
                type: string
              deletionPolicy:
                default: Retain
                description: Controls what deleting this resource does. `Retain` (default) keeps the subject. `Delete` soft-deletes all of its versions, unless another KafkaSchema has the same subject or this one was never registered. Consumers can still look up soft-deleted schemas by ID.
                enum:
                - Retain
                - Delete
                type: string
              references:
                description: The registered schemas that this schema uses. Registration waits until they exist.
                items:
                  description: A schema's use of another schema.
                  properties:
                    name:
                      description: The full name of the Avro type, the Protobuf import path, or the JSON Schema `$ref`.
                      maxLength: 512
                      minLength: 1
                      type: string
                    subject:
                      description: The subject of the referenced schema.
                      maxLength: 512
                      minLength: 1
                      pattern: ^(:\.[-a-zA-Z0-9._]+:)?[^:\x00-\x1f][^\x00-\x1f]*$
                      type: string
                    version:
                      description: The version of that subject. If omitted, the reference follows the latest version, so each new version there also adds one here.
                      maximum: 2147483647.0
                      minimum: 1.0
                      type: integer
                  required:
                  - name
                  - subject
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              schema:
                description: The schema text. Use `schemaFrom` for larger schemas.
                maxLength: 131072
                minLength: 1
                type: string
              schemaFrom:
                description: Reads the schema text from a ConfigMap instead. The operator polls it for changes.
                properties:
                  configMapKeyRef:
                    description: A key of a ConfigMap in the namespace of this resource.
                    properties:
                      key:
                        description: The key in the ConfigMap's `data`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-a-zA-Z0-9._]+$
                        type: string
                      name:
                        description: Name of the ConfigMap.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - key
                    - name
                    type: object
                required:
                - configMapKeyRef
                type: object
              subject:
                description: The subject. Serializers use `<topic>-value` and `<topic>-key` by default. The prefix `:.<context>:` selects a context. Defaults to `metadata.name`. Immutable.
                maxLength: 512
                minLength: 1
                pattern: ^(:\.[-a-zA-Z0-9._]+:)?[^:\x00-\x1f][^\x00-\x1f]*$
                type: string
              type:
                default: AVRO
                description: 'The format of the schema: `AVRO`, `PROTOBUF`, or `JSON` for JSON Schema.'
                enum:
                - AVRO
                - PROTOBUF
                - JSON
                type: string
            required:
            - clusterRef
            type: object
            x-kubernetes-validations:
            - message: set exactly one of schema and schemaFrom
              rule: has(self.schema) != has(self.schemaFrom)
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the subject.
            properties:
              clusterRef:
                description: The KafkaCluster that this status describes.
                properties:
                  name:
                    description: Name of the KafkaCluster.
                    maxLength: 40
                    minLength: 1
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: Namespace of the KafkaCluster. Defaults to the namespace of this resource. A different namespace must contain a KafkaTenant that grants access.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              compatibility:
                description: The compatibility level that this resource has set on the subject, if any.
                type: string
              conditions:
                default: []
                description: The schema's conditions. `Ready` is always present; `Reconciling` and `Stalled` only while true.
                items:
                  properties:
                    lastTransitionTime:
                      description: The time when the status last changed.
                      format: date-time
                      type: string
                    message:
                      description: A human-readable explanation of the condition.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that this condition reflects.
                      format: int64
                      minimum: 0.0
                      type: integer
                    reason:
                      description: A machine-readable reason in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: 'The status of the condition: True, False or Unknown.'
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      description: 'The condition type: Ready, Reconciling, Stalled or Warning.'
                      maxLength: 316
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              id:
                description: The schema ID, which serializers write into each record. After a rejected change, this is still the ID of the last registered schema.
                format: int32
                type: integer
              latestVersion:
                description: The latest version of the subject. It exceeds `version` if a client has registered another schema, or if the spec was reverted.
                format: int32
                type: integer
              observedGeneration:
                description: The `metadata.generation` that this status reflects.
                format: int64
                type: integer
              subject:
                description: The subject in the registry.
                type: string
              version:
                description: The version of the subject that has this ID.
                format: int32
                type: integer
            type: object
        required:
        - spec
        title: KafkaSchema
        type: object
        x-kubernetes-validations:
        - message: 'clusterRef cannot change until the operator has set status.clusterRef: upgrade the operator, or wait for it'
          rule: self.spec.clusterRef == oldSelf.spec.clusterRef || !has(oldSelf.status) || has(oldSelf.status.clusterRef) || !has(oldSelf.status.id)
        - message: 'subject cannot change: restore it, or create another KafkaSchema'
          rule: '(has(self.spec.subject) ? self.spec.subject : self.metadata.name) == (has(oldSelf.spec.subject) ? oldSelf.spec.subject : oldSelf.metadata.name)'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
{{- end }}
