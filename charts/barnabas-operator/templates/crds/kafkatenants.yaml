{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: kafkatenants.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaTenant
    plural: kafkatenants
    shortNames:
    - kte
    singular: kafkatenant
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the grant is in effect
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Name of the KafkaCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: Message of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: KafkaTenant allows other namespaces to create topics, users and schemas for a KafkaCluster in this namespace, within name prefixes and limits. Without a KafkaTenant, only the cluster's namespace can.
        properties:
          spec:
            description: The access that the selected namespaces get to a Kafka cluster.
            properties:
              allowBrokerConfigs:
                description: 'Lets the tenant''s users read the broker configs that ksqlDB needs: `authorizer.class.name`, `default.replication.factor`, `delete.topic.enable` and `num.partitions`.'
                type: boolean
              allowTopicAdmin:
                description: Lets KafkaUsers hold `Create`, `Alter`, `AlterConfigs` and `All` on the tenant's topics despite `limits`, `topicConfigs` and replica rules, which the brokers then enforce. Unsetting it revokes those ACLs.
                type: boolean
              clusterRef:
                description: The KafkaCluster to grant access to. It must be in the same namespace as this resource.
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
                x-kubernetes-validations:
                - message: 'a KafkaTenant must be in the namespace of its KafkaCluster: create it there, and remove clusterRef.namespace'
                  rule: '!has(self.__namespace__)'
              connect:
                description: Allows KafkaConnects in the tenant's namespaces. By default, they are rejected. Their compacted internal topics count against `storedBytes`, but not against `storageBytes`.
                properties:
                  images:
                    description: The allowed plugin and worker images. A trailing `*` after `/`, `:` or `@` marks a prefix, and `*` alone allows all. The operator's default worker image is always allowed.
                    items:
                      maxLength: 512
                      minLength: 1
                      pattern: ^([*]|[^\s*]+([/:@][*])?)$
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  maxReplicas:
                    description: The maximum number of workers per namespace, over all its KafkaConnects.
                    maximum: 1000.0
                    minimum: 1.0
                    type: integer
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels that `template.nodeSelector` of each KafkaConnect must include.
                    maxProperties: 16
                    type: object
                  podSettings:
                    description: The pod settings that a KafkaConnect may use. By default, none are allowed. `images` and `secrets` also apply to sidecars, variables and volumes.
                    items:
                      description: A group of KafkaConnect fields that needs a grant.
                      enum:
                      - Env
                      - Volumes
                      - Sidecars
                      - SecurityContext
                      - Probes
                      - JvmOptions
                      - ServiceAccountAnnotations
                      type: string
                    maxItems: 16
                    type: array
                  priorityClasses:
                    description: The allowed PriorityClasses. A trailing `*` marks a prefix. If omitted, all are allowed.
                    items:
                      maxLength: 317
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  secrets:
                    description: The Secrets of its namespace that a KafkaConnect may list in `secrets` and `imagePullSecrets`. A trailing `*` marks a prefix. By default, none are allowed.
                    items:
                      maxLength: 253
                      minLength: 1
                      pattern: ^([a-z0-9][-a-z0-9.]*)?[a-z0-9*]$
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  tolerationKeys:
                    description: The keys of the taints that workers may tolerate. A trailing `*` marks a prefix. If omitted, all are allowed.
                    items:
                      maxLength: 317
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                required:
                - maxReplicas
                type: object
              defaultPools:
                description: The node pools of topics that specify none. Defaults to `pools`.
                items:
                  maxLength: 30
                  minLength: 1
                  type: string
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
              expireTransactionalIds:
                description: At `limits.transactionalIds`, deletes the IDs that have been idle longest, after at least `transaction.max.timeout.ms`. A deleted ID no longer fences its old producer.
                type: boolean
              groupPrefixes:
                description: The allowed prefixes of consumer group IDs and transactional IDs. Defaults to `topicPrefixes`.
                items:
                  maxLength: 200
                  minLength: 1
                  type: string
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
                x-kubernetes-validations:
                - message: prefixes must consist of letters, digits, '.', '-' and '_', and must not start with '_', except for a single one in a prefix with {namespace}. {namespace} must be followed by '.' or '_', or namespace shop could use the names of shop-two
                  rule: self.all(p, p.matches('^([a-zA-Z0-9.-][a-zA-Z0-9._-]*|_?([a-zA-Z0-9.-][a-zA-Z0-9._-]*)?[{]namespace[}][._][a-zA-Z0-9._-]*)$'))
              limits:
                additionalProperties:
                  maxLength: 32
                  minimum: 0.0
                  pattern: ^[0-9]{1,19}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2})?$
                  x-kubernetes-int-or-string: true
                  x-kubernetes-validations:
                  - message: 'is not a number: write it like 100, 500M or 10Gi, without B or %'
                    rule: type(self) in [int] || type(self) in [string] && isQuantity(self)
                description: 'Limits per namespace, as integers or quantities such as `10Gi`. Omitted keys are unlimited. `topics` limits the number of KafkaTopics. `partitions` limits their total partitions; each KafkaTopic must then set `partitions`. `storageBytes` limits the sum of `partitions` times `retention.bytes`, before replication; each KafkaTopic must then set both. For a tiered topic, `local.retention.bytes` counts instead, if set. `remoteStorageBytes` limits the sum of `partitions` times `retention.bytes` over tiered topics, which must then set both. `producerByteRate`, `consumerByteRate` (bytes per second per broker) and `requestPercentage` (percent of one thread per broker) limit the sum of that quota over all KafkaUsers; each must then set it in `quotas`. The other keys limit real usage: `storedBytes` (before replication), `groups`, `transactionalIds` and `schemas` in the whole cluster; `sharedProducerByteRate`, `sharedConsumerByteRate`, `sharedRequestPercentage`, `connections` and `producerIdRate` on each broker.'
                maxProperties: 17
                type: object
                x-kubernetes-validations:
                - message: 'limits must not be empty: set a limit, or remove the field'
                  rule: size(self) > 0
                - message: 'limits has an unknown key: use only topics, partitions, storageBytes, remoteStorageBytes, producerByteRate, consumerByteRate, requestPercentage, storedBytes, sharedProducerByteRate, sharedConsumerByteRate, sharedRequestPercentage, connections, producerIdRate, groups, transactionalIds, schemas'
                  rule: self.all(k, k in ['topics', 'partitions', 'storageBytes', 'remoteStorageBytes', 'producerByteRate', 'consumerByteRate', 'requestPercentage', 'storedBytes', 'sharedProducerByteRate', 'sharedConsumerByteRate', 'sharedRequestPercentage', 'connections', 'producerIdRate', 'groups', 'transactionalIds', 'schemas'])
              maxReplicas:
                description: The highest allowed replication factor.
                maximum: 1000.0
                minimum: 1.0
                type: integer
              minReplicas:
                description: The lowest allowed replication factor.
                maximum: 1000.0
                minimum: 1.0
                type: integer
              namespaceSelector:
                anyOf:
                - maxProperties: 1
                  required:
                  - matchLabels
                - maxProperties: 1
                  required:
                  - matchExpressions
                - maxProperties: 2
                  required:
                  - matchLabels
                  - matchExpressions
                - maxProperties: 0
                description: Selects the tenant namespaces with `matchLabels` and `matchExpressions`. `{}` selects all namespaces and sets a `Warning` condition. If several KafkaTenants select a namespace, the first by name applies.
                properties:
                  matchExpressions:
                    description: Requirements that the labels of a namespace must meet.
                    items:
                      description: A requirement on one label.
                      properties:
                        key:
                          description: The key of the label.
                          maxLength: 317
                          minLength: 1
                          pattern: ^([a-z0-9][-a-z0-9.]*/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                          type: string
                        operator:
                          description: '`In`, `NotIn`, `Exists` or `DoesNotExist`. `NotIn` also matches a namespace without the label.'
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: The values for `In` and `NotIn`.
                          items:
                            maxLength: 63
                            pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                            type: string
                          maxItems: 64
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                      x-kubernetes-validations:
                      - message: 'In and NotIn need values, Exists and DoesNotExist take none: set or remove values'
                        rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)
                    maxItems: 16
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      type: string
                    description: Labels that a namespace must have. Use `kubernetes.io/metadata.name` to select by name.
                    maxProperties: 16
                    type: object
                type: object
                x-kubernetes-preserve-unknown-fields: true
              oauth:
                description: Assigns OIDC subjects and groups to the selected namespaces, whose KafkaUsers can then give them ACLs. Their traffic counts towards the namespace. If an identity is listed twice, the first entry of the first KafkaTenant by name applies.
                items:
                  description: Assigns subjects and groups of an identity provider to a namespace.
                  properties:
                    groups:
                      description: Values of the listener's `groupsClaim`, without wildcards.
                      items:
                        maxLength: 255
                        minLength: 1
                        pattern: ^[^*\x00-\x1f\x7f-\x9f]+$
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                    namespace:
                      description: The namespace, which this KafkaTenant must select.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    provider:
                      description: 'The identity provider: `authentication.oauth.provider` of a listener.'
                      maxLength: 32
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    subjects:
                      description: Values of the listener's `principalClaim`, without wildcards.
                      items:
                        maxLength: 255
                        minLength: 1
                        pattern: ^[^*\x00-\x1f\x7f-\x9f]+$
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                  required:
                  - namespace
                  - provider
                  type: object
                  x-kubernetes-validations:
                  - message: 'an entry of oauth must list subjects or groups: add some, or remove it'
                    rule: has(self.subjects) || has(self.groups)
                maxItems: 256
                type: array
              pools:
                description: The node pools that topics may use. Defaults to all broker pools.
                items:
                  maxLength: 30
                  minLength: 1
                  type: string
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
              readOnlyTopicPrefixes:
                description: Prefixes of other teams' topics that the tenant may read. Its KafkaUsers may have ACLs with the operations `Read`, `Describe` and `DescribeConfigs` for these topics. Removing a prefix revokes those ACLs. `{namespace}` is not supported.
                items:
                  maxLength: 200
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
                x-kubernetes-validations:
                - message: read-only prefixes must consist of letters, digits, '.', '-' and '_', and must not start with '_'
                  rule: self.all(p, p.matches('^[a-zA-Z0-9.-][a-zA-Z0-9._-]*$'))
              topicConfigs:
                description: The configs that the tenant's KafkaTopics may set. By default, all are allowed. An integer config can have bounds, as in `segment.bytes=50Mi..1Gi` or `retention.ms=..604800000`. The default minimum is 0, which excludes the unlimited value -1. A topic can always set a config to the brokers' default.
                items:
                  maxLength: 64
                  minLength: 1
                  pattern: ^[^=]*(=(-1|[0-9]+([kMGT]|[KMGT]i)?)?[.][.]([0-9]+([kMGT]|[KMGT]i)?)?)?$
                  type: string
                maxItems: 64
                type: array
              topicPrefixes:
                description: The allowed prefixes of topic names. `{namespace}` expands to the tenant's namespace, so `{namespace}.` gives each namespace its own prefix.
                items:
                  maxLength: 200
                  minLength: 1
                  type: string
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
                x-kubernetes-validations:
                - message: prefixes must consist of letters, digits, '.', '-' and '_', and must not start with '_', except for a single one in a prefix with {namespace}. {namespace} must be followed by '.' or '_', or namespace shop could use the names of shop-two
                  rule: self.all(p, p.matches('^([a-zA-Z0-9.-][a-zA-Z0-9._-]*|_?([a-zA-Z0-9.-][a-zA-Z0-9._-]*)?[{]namespace[}][._][a-zA-Z0-9._-]*)$'))
            required:
            - clusterRef
            - namespaceSelector
            - topicPrefixes
            type: object
            x-kubernetes-validations:
            - message: 'defaultPools must be among pools: add them there, or remove them'
              rule: '!has(self.pools) || !has(self.defaultPools) || self.defaultPools.all(p, p in self.pools)'
            - message: 'minReplicas must not exceed maxReplicas: correct one of them'
              rule: '!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas'
            - message: 'expireTransactionalIds applies only at a limit: set limits.transactionalIds'
              rule: '!has(self.expireTransactionalIds) || !self.expireTransactionalIds || has(self.limits) && ''transactionalIds'' in self.limits'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the tenant.
            properties:
              conditions:
                default: []
                description: The tenant's conditions. `Ready` is always present; `Warning` only while the effective grant may differ from what was intended.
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
              effectiveGrant:
                description: The access that the stored spec grants, with defaults applied.
                properties:
                  allowBrokerConfigs:
                    description: Whether `allowBrokerConfigs` is set.
                    type: boolean
                  allowTopicAdmin:
                    description: Whether `allowTopicAdmin` is set.
                    type: boolean
                  connect:
                    description: What KafkaConnects may run and read. Absent if they are not allowed.
                    properties:
                      images:
                        description: The allowed plugin and worker images. A trailing `*` after `/`, `:` or `@` marks a prefix, and `*` alone allows all. The operator's default worker image is always allowed.
                        items:
                          maxLength: 512
                          minLength: 1
                          pattern: ^([*]|[^\s*]+([/:@][*])?)$
                          type: string
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: set
                      maxReplicas:
                        description: The maximum number of workers per namespace, over all its KafkaConnects.
                        maximum: 1000.0
                        minimum: 1.0
                        type: integer
                      nodeSelector:
                        additionalProperties:
                          type: string
                        description: Labels that `template.nodeSelector` of each KafkaConnect must include.
                        maxProperties: 16
                        type: object
                      podSettings:
                        description: The pod settings that a KafkaConnect may use. By default, none are allowed. `images` and `secrets` also apply to sidecars, variables and volumes.
                        items:
                          description: A group of KafkaConnect fields that needs a grant.
                          enum:
                          - Env
                          - Volumes
                          - Sidecars
                          - SecurityContext
                          - Probes
                          - JvmOptions
                          - ServiceAccountAnnotations
                          type: string
                        maxItems: 16
                        type: array
                      priorityClasses:
                        description: The allowed PriorityClasses. A trailing `*` marks a prefix. If omitted, all are allowed.
                        items:
                          maxLength: 317
                          minLength: 1
                          type: string
                        maxItems: 64
                        type: array
                      secrets:
                        description: The Secrets of its namespace that a KafkaConnect may list in `secrets` and `imagePullSecrets`. A trailing `*` marks a prefix. By default, none are allowed.
                        items:
                          maxLength: 253
                          minLength: 1
                          pattern: ^([a-z0-9][-a-z0-9.]*)?[a-z0-9*]$
                          type: string
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: set
                      tolerationKeys:
                        description: The keys of the taints that workers may tolerate. A trailing `*` marks a prefix. If omitted, all are allowed.
                        items:
                          maxLength: 317
                          minLength: 1
                          type: string
                        maxItems: 64
                        type: array
                    required:
                    - maxReplicas
                    type: object
                  defaultPools:
                    description: The node pools of topics that specify none. Defaults to `pools`.
                    items:
                      type: string
                    type: array
                  groupPrefixes:
                    description: The allowed prefixes of consumer group IDs and transactional IDs.
                    items:
                      type: string
                    type: array
                  limits:
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                    description: 'The value of each limit: an integer, or `unlimited`.'
                    maxProperties: 16
                    type: object
                  maxReplicas:
                    description: The highest allowed replication factor.
                    format: int32
                    type: integer
                  minReplicas:
                    description: The lowest allowed replication factor.
                    format: int32
                    type: integer
                  namespaces:
                    description: The selector in the syntax of `kubectl get namespaces --selector`, or `all namespaces`.
                    type: string
                  pools:
                    description: The node pools that topics may use. Defaults to all broker pools.
                    items:
                      type: string
                    type: array
                  readOnlyTopicPrefixes:
                    description: The prefixes of other teams' topics that the tenant may read.
                    items:
                      type: string
                    type: array
                  topicConfigs:
                    description: 'The configs that KafkaTopics may set: `all`, `none`, or their names.'
                    type: string
                  topicPrefixes:
                    description: The allowed prefixes of topic names.
                    items:
                      type: string
                    type: array
                required:
                - groupPrefixes
                - limits
                - namespaces
                - topicConfigs
                - topicPrefixes
                type: object
              enforcedNamespaces:
                description: The number of namespaces whose current rules the brokers enforce. Absent if there are none.
                format: int32
                type: integer
              namespaces:
                description: Usage per namespace. Lists the first 100 namespaces, by name, that have any usage.
                items:
                  description: A namespace's usage of the tenant limits.
                  properties:
                    consumerByteRate:
                      description: The sum of the KafkaUsers' consume quotas, in bytes per second per broker.
                      format: int64
                      type: integer
                    name:
                      description: Name of the namespace.
                      type: string
                    partitions:
                      description: The total number of partitions that the KafkaTopics specify.
                      format: int64
                      type: integer
                    producerByteRate:
                      description: The sum of the KafkaUsers' produce quotas, in bytes per second per broker.
                      format: int64
                      type: integer
                    remoteStorageBytes:
                      default: 0
                      description: The total retention in the bucket that the tiered KafkaTopics specify, in bytes.
                      format: int64
                      type: integer
                    requestPercentage:
                      default: 0
                      description: The sum of the KafkaUsers' request quotas, in percent of one thread per broker.
                      format: int64
                      type: integer
                    storageBytes:
                      description: The total retention on the brokers' volumes that the KafkaTopics specify, in bytes.
                      format: int64
                      type: integer
                    topics:
                      description: The number of KafkaTopics.
                      format: int64
                      type: integer
                  required:
                  - consumerByteRate
                  - name
                  - partitions
                  - producerByteRate
                  - storageBytes
                  - topics
                  type: object
                maxItems: 100
                type: array
              observedGeneration:
                description: The `metadata.generation` that this status reflects.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: KafkaTenant
        type: object
    served: true
    storage: true
    subresources:
      status: {}
{{- end }}
