apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
    - description: Whether namespaces get what it grants
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The KafkaCluster that it is about
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: How it stands, in words
      jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Lets other namespaces have KafkaTopics and KafkaUsers of a KafkaCluster in this one, within prefixes and limits. Without it nobody else can.
        properties:
          spec:
            description: What other namespaces may have of a Kafka cluster.
            properties:
              clusterRef:
                description: The KafkaCluster, in the namespace of this resource.
                properties:
                  name:
                    description: Name of the KafkaCluster.
                    maxLength: 40
                    minLength: 1
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: Its namespace, by default that of this resource. Any other one needs a KafkaTenant there that allows it.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: 'a KafkaTenant is in the namespace of its KafkaCluster: create it there, and remove clusterRef.namespace'
                  rule: '!has(self.__namespace__)'
              groupPrefixes:
                description: The same for consumer groups and transactional ids, by default as for topics.
                items:
                  maxLength: 200
                  minLength: 1
                  type: string
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
                x-kubernetes-validations:
                - message: 'prefixes have letters, digits, ''.'', ''-'' and ''_'', and do not begin with ''_''. After {namespace} comes ''.'' or ''_'': otherwise the namespace shop could use names of shop-two'
                  rule: self.all(p, p.matches('^([a-zA-Z0-9.-][a-zA-Z0-9._-]*)?([{]namespace[}][._][a-zA-Z0-9._-]*)?$'))
              limits:
                additionalProperties:
                  maxLength: 32
                  minimum: 0.0
                  pattern: ^[0-9]{1,19}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2})?$
                  x-kubernetes-int-or-string: true
                  x-kubernetes-validations:
                  - message: 'is not a number: write it like 100, 500M or 10Gi, without B or %'
                    rule: type(self) in [int] || type(self) in [string] && isQuantity(self)
                description: 'How much each of the namespaces may have, as integers or quantities such as `10Gi`. A key that is left out has no limit. `topics`: KafkaTopics. `partitions`: partitions of all topics; each KafkaTopic must then set `partitions`. `storageBytes`: the sum of `partitions` times `retention.bytes`, without replicas; each KafkaTopic must then set both. `producerByteRate`, `consumerByteRate` (bytes per second and broker) and `requestPercentage` (percent of one thread of each broker): the sum of that quota over all KafkaUsers; each must then set it in `quotas`.'
                maxProperties: 8
                type: object
                x-kubernetes-validations:
                - message: 'limits names no limit: set one, or leave limits out'
                  rule: size(self) > 0
                - message: 'limits has an unknown key: use only topics, partitions, storageBytes, producerByteRate, consumerByteRate, requestPercentage'
                  rule: self.all(k, k in ['topics', 'partitions', 'storageBytes', 'producerByteRate', 'consumerByteRate', 'requestPercentage'])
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
                description: The namespaces that it is for, by `matchLabels` and `matchExpressions`. `{}` selects all namespaces and sets a `Warning` condition. If several KafkaTenants select a namespace, the first one by name applies.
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
                    description: Labels that a namespace must have. Kubernetes gives each namespace `kubernetes.io/metadata.name` with its name.
                    maxProperties: 16
                    type: object
                type: object
                x-kubernetes-preserve-unknown-fields: true
              topicConfigs:
                description: The configs that KafkaTopics may set, by default all.
                items:
                  maxLength: 64
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              topicPrefixes:
                description: How the names of their topics have to begin. `{namespace}` stands for the name of the namespace, so that `{namespace}.` gives each one names of its own.
                items:
                  maxLength: 200
                  minLength: 1
                  type: string
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
                x-kubernetes-validations:
                - message: 'prefixes have letters, digits, ''.'', ''-'' and ''_'', and do not begin with ''_''. After {namespace} comes ''.'' or ''_'': otherwise the namespace shop could use names of shop-two'
                  rule: self.all(p, p.matches('^([a-zA-Z0-9.-][a-zA-Z0-9._-]*)?([{]namespace[}][._][a-zA-Z0-9._-]*)?$'))
            required:
            - clusterRef
            - namespaceSelector
            - topicPrefixes
            type: object
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: What the operator knows about a tenant.
            properties:
              conditions:
                default: []
                description: '`Ready`, and why it is not. `Warning` while the grant differs from what it seems to be.'
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last changed.
                      format: date-time
                      type: string
                    message:
                      description: What is going on, in words.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The generation of the spec that this condition is about.
                      format: int64
                      minimum: 0.0
                      type: integer
                    reason:
                      description: Why, in one word for programs.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: True, False or Unknown.
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      description: Ready, Reconciling, Stalled or Warning.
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
                description: What the stored spec grants, with all defaults filled in.
                properties:
                  groupPrefixes:
                    description: The prefixes of consumer groups and transactional ids.
                    items:
                      type: string
                    type: array
                  limits:
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                    description: 'Every limit: an integer, or `unlimited`.'
                    maxProperties: 16
                    type: object
                  namespaces:
                    description: '`all namespaces`, or the selector as `kubectl get namespaces --selector` takes it.'
                    type: string
                  topicConfigs:
                    description: 'The configs that KafkaTopics may set: `all`, `none`, or their names.'
                    type: string
                  topicPrefixes:
                    description: The prefixes of topics.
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
              namespaces:
                description: 'What namespaces have of their limits: the first 100 by name of those that have anything.'
                items:
                  description: What a namespace has of its limits.
                  properties:
                    consumerByteRate:
                      description: The same for what they may consume.
                      format: int64
                      type: integer
                    name:
                      description: The namespace.
                      type: string
                    partitions:
                      description: Their partitions, as far as the specs say.
                      format: int64
                      type: integer
                    producerByteRate:
                      description: Bytes per second and broker that its KafkaUsers may produce, as far as there are quotas.
                      format: int64
                      type: integer
                    requestPercentage:
                      default: 0
                      description: Time of each broker's threads that their requests may take, in percent of one thread, as far as there are quotas.
                      format: int64
                      type: integer
                    storageBytes:
                      description: Bytes that they may keep, as far as the specs say.
                      format: int64
                      type: integer
                    topics:
                      description: Its KafkaTopics.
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
                description: The generation of the spec that this status is about.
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
