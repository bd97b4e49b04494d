apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: kafkaconnects.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaConnect
    plural: kafkaconnects
    shortNames:
    - kco
    singular: kafkaconnect
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the workers accept connectors
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Name of the KafkaCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: Number of ready workers
      jsonPath: .status.readyReplicas
      name: Workers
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
        description: KafkaConnect runs Apache Kafka Connect workers for a KafkaCluster. The operator derives their addresses, credentials, ACLs and internal topics from clusterRef.
        properties:
          spec:
            description: The desired state of a Kafka Connect cluster.
            properties:
              access:
                description: 'Narrows the workers'' ACLs. By default, they may use every topic and group of the namespace: a tenant''s prefixes, or all names in the namespace of the KafkaCluster.'
                properties:
                  groups:
                    description: Additional consumer groups, such as those that a KafkaMirror synchronizes. A trailing `*` marks a prefix.
                    items:
                      maxLength: 255
                      minLength: 1
                      pattern: ^[^*]*[*]?$
                      type: string
                    maxItems: 48
                    type: array
                    x-kubernetes-list-type: set
                  topics:
                    description: The topics that connectors may read, write and create. A trailing `*` marks a prefix.
                    items:
                      maxLength: 250
                      minLength: 1
                      pattern: ^[a-zA-Z0-9._-]*[*]?$
                      type: string
                    maxItems: 48
                    type: array
                    x-kubernetes-list-type: set
                type: object
              clusterRef:
                description: The KafkaCluster that the workers connect to. Immutable.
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
                - message: 'clusterRef cannot change: restore it. If this KafkaConnect was never Ready, delete it and apply it again'
                  rule: self == oldSelf
              config:
                additionalProperties:
                  x-kubernetes-preserve-unknown-fields: true
                description: Kafka Connect worker configs, for example `value.converter`. Addresses, security settings, the REST listener, the group and the internal topics are set by the operator.
                maxProperties: 1000
                type: object
              image:
                description: The worker image, with Apache Kafka 4.2 or later in `/opt/kafka`. Defaults to the image configured in the operator.
                maxLength: 512
                minLength: 1
                pattern: ^[^\s]+$
                type: string
              imagePullPolicy:
                description: 'The image pull policy: `Always`, `IfNotPresent` (default) or `Never`.'
                enum:
                - Always
                - IfNotPresent
                - Never
                type: string
              imagePullSecrets:
                description: Secrets with registry credentials for pulling the worker and plugin images.
                items:
                  description: A Secret in the same namespace.
                  properties:
                    name:
                      description: Name of the Secret.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 16
                type: array
              jvmOptions:
                description: Additional JVM options, without whitespace. They follow the operator's, so `-Xmx` replaces the default heap size.
                items:
                  maxLength: 1024
                  minLength: 1
                  pattern: ^-[^\s]+$
                  type: string
                maxItems: 64
                type: array
              logLevel:
                description: 'The log level: `Error`, `Warn`, `Info` (default) or `Debug`. At `Debug`, plugins may log secrets.'
                enum:
                - Error
                - Warn
                - Info
                - Debug
                type: string
              metrics:
                description: Serves JVM and Kafka Connect metrics on port 9404, without authentication.
                properties:
                  agentJar:
                    description: The path of the JMX exporter's Java agent. The files of a plugin are in `/mnt/plugins/NAME`.
                    maxLength: 255
                    minLength: 1
                    pattern: ^(/[.]?[-_a-zA-Z0-9][-_.a-zA-Z0-9]*)+$
                    type: string
                  configFile:
                    description: The path of the exporter's configuration, for example in a mounted ConfigMap. By default, the MBeans of Kafka Connect and MirrorMaker are exported.
                    maxLength: 255
                    minLength: 1
                    pattern: ^(/[.]?[-_a-zA-Z0-9][-_.a-zA-Z0-9]*)+$
                    type: string
                required:
                - agentJar
                type: object
              pluginMount:
                description: How plugins are mounted. `ImageVolume` mounts their images, which the container runtime must support. `InitContainer` copies their files. `Auto` (default) uses init containers, unless a plugin has the path `/` or no `cp`, or the workers have image volumes from an earlier release.
                enum:
                - Auto
                - ImageVolume
                - InitContainer
                type: string
              plugins:
                description: Container images with connectors, converters or transformations. MirrorMaker 2 is part of the worker image.
                items:
                  description: A container image with the JAR files of one plugin.
                  properties:
                    image:
                      description: The image. For an init container, it must have a `cp` command.
                      maxLength: 512
                      minLength: 1
                      pattern: ^[^\s]+$
                      type: string
                    name:
                      description: Name of the plugin, unique in this resource.
                      maxLength: 50
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    path:
                      description: The directory in the image that has the JAR files. Defaults to `/plugin`. `/` requires image volumes.
                      maxLength: 255
                      minLength: 1
                      pattern: ^(/|(/[-_a-zA-Z0-9][-_.a-zA-Z0-9]*)+/?)$
                      type: string
                  required:
                  - image
                  - name
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              quotas:
                description: The client quotas of the workers' KafkaUser. Required if the tenant limits quotas.
                properties:
                  consumerByteRate:
                    description: Bytes per second that the user may consume.
                    format: int64
                    minimum: 1.0
                    type: integer
                  controllerMutationRate:
                    description: Partitions per second that the user may create or delete.
                    maximum: 1000000.0
                    minimum: 1.0
                    type: integer
                  producerByteRate:
                    description: Bytes per second that the user may produce.
                    format: int64
                    minimum: 1.0
                    type: integer
                  requestPercentage:
                    description: Broker thread time that the user's requests may take, in percent of one thread.
                    maximum: 1000000.0
                    minimum: 1.0
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: 'quotas must not be empty: set a quota, or remove the field'
                  rule: has(self.producerByteRate) || has(self.consumerByteRate) || has(self.requestPercentage) || has(self.controllerMutationRate)
              replicas:
                default: 1
                description: The number of workers.
                maximum: 100.0
                minimum: 0.0
                type: integer
              resources:
                description: CPU and memory of each worker. Defaults to 250m of CPU and 1Gi of memory. The Java heap gets 70 % of the memory limit, or of the request if there is no limit.
                properties:
                  limits:
                    description: The maximum resources that the container may use.
                    properties:
                      cpu:
                        minimum: 0.0
                        pattern: ^([0-9]+\.?[0-9]*|\.[0-9]+)([num]|[eE][-+]?[0-9]+)?$
                        x-kubernetes-preserve-unknown-fields: true
                      ephemeral-storage:
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'is not a number of bytes: write it like 20Gi or 500M, without a B'
                          rule: type(self) in [int] && self >= 0 || type(self) in [string] && isQuantity(self) && !self.startsWith('-')
                      hugepages-1Gi:
                        x-kubernetes-int-or-string: true
                      hugepages-2Mi:
                        x-kubernetes-int-or-string: true
                      memory:
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'is not a number of bytes: write it like 20Gi or 500M, without a B'
                          rule: type(self) in [int] && self >= 0 || type(self) in [string] && isQuantity(self) && !self.startsWith('-')
                    type: object
                  requests:
                    description: The resources that the scheduler reserves for the container.
                    properties:
                      cpu:
                        minimum: 0.0
                        pattern: ^([0-9]+\.?[0-9]*|\.[0-9]+)([num]|[eE][-+]?[0-9]+)?$
                        x-kubernetes-preserve-unknown-fields: true
                      ephemeral-storage:
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'is not a number of bytes: write it like 20Gi or 500M, without a B'
                          rule: type(self) in [int] && self >= 0 || type(self) in [string] && isQuantity(self) && !self.startsWith('-')
                      hugepages-1Gi:
                        x-kubernetes-int-or-string: true
                      hugepages-2Mi:
                        x-kubernetes-int-or-string: true
                      memory:
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'is not a number of bytes: write it like 20Gi or 500M, without a B'
                          rule: type(self) in [int] && self >= 0 || type(self) in [string] && isQuantity(self) && !self.startsWith('-')
                    type: object
                type: object
              secrets:
                description: The Secrets in this namespace that KafkaConnectors and KafkaMirrors may reference. A trailing `*` marks a prefix. Changing the list restarts no worker.
                items:
                  maxLength: 253
                  minLength: 1
                  pattern: ^([a-z0-9][-a-z0-9.]*)?[a-z0-9*]$
                  type: string
                maxItems: 256
                type: array
                x-kubernetes-list-type: set
              serviceAccountAnnotations:
                additionalProperties:
                  type: string
                description: Annotations of the workers' ServiceAccount, such as `eks.amazonaws.com/role-arn`. A change restarts the workers.
                maxProperties: 16
                type: object
              storage:
                description: The group and internal topics of an existing Connect cluster to take over. By default, the operator derives the names and creates a KafkaTopic for each topic. Immutable.
                properties:
                  configTopic:
                    description: The workers' `config.storage.topic`.
                    maxLength: 249
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                  groupId:
                    description: The workers' `group.id`.
                    maxLength: 200
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                  offsetTopic:
                    description: The workers' `offset.storage.topic`.
                    maxLength: 249
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                  statusTopic:
                    description: The workers' `status.storage.topic`.
                    maxLength: 249
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                required:
                - configTopic
                - groupId
                - offsetTopic
                - statusTopic
                type: object
              template:
                description: Metadata, scheduling and additions for the pods. Tenants cannot set annotations, and need a grant for the additions.
                properties:
                  affinity:
                    description: Scheduling constraints; see `kubectl explain pod.spec.affinity`.
                    properties:
                      nodeAffinity:
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            items:
                              properties:
                                preference:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchFields:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                  type: object
                                weight:
                                  maximum: 2147483647.0
                                  minimum: -2147483648.0
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            properties:
                              nodeSelectorTerms:
                                items:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchFields:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                  type: object
                                type: array
                            required:
                            - nodeSelectorTerms
                            type: object
                        type: object
                      podAffinity:
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            items:
                              properties:
                                podAffinityTerm:
                                  properties:
                                    labelSelector:
                                      properties:
                                        matchExpressions:
                                          items:
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      items:
                                        type: string
                                      type: array
                                    mismatchLabelKeys:
                                      items:
                                        type: string
                                      type: array
                                    namespaceSelector:
                                      properties:
                                        matchExpressions:
                                          items:
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          type: object
                                      type: object
                                    namespaces:
                                      items:
                                        type: string
                                      type: array
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  maximum: 2147483647.0
                                  minimum: -2147483648.0
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            items:
                              properties:
                                labelSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                mismatchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                namespaceSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      type: object
                                  type: object
                                namespaces:
                                  items:
                                    type: string
                                  type: array
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                        type: object
                      podAntiAffinity:
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            items:
                              properties:
                                podAffinityTerm:
                                  properties:
                                    labelSelector:
                                      properties:
                                        matchExpressions:
                                          items:
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      items:
                                        type: string
                                      type: array
                                    mismatchLabelKeys:
                                      items:
                                        type: string
                                      type: array
                                    namespaceSelector:
                                      properties:
                                        matchExpressions:
                                          items:
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          type: object
                                      type: object
                                    namespaces:
                                      items:
                                        type: string
                                      type: array
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  maximum: 2147483647.0
                                  minimum: -2147483648.0
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            items:
                              properties:
                                labelSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                mismatchLabelKeys:
                                  items:
                                    type: string
                                  type: array
                                namespaceSelector:
                                  properties:
                                    matchExpressions:
                                      items:
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      type: object
                                  type: object
                                namespaces:
                                  items:
                                    type: string
                                  type: array
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                        type: object
                    type: object
                  containerSecurityContext:
                    description: Security settings of the main container.
                    properties:
                      allowPrivilegeEscalation:
                        description: 'Not supported: always false.'
                        type: boolean
                        x-kubernetes-validations:
                        - message: 'containers run without privileges or capabilities: remove this field'
                          rule: self == false
                      capabilities:
                        description: 'Not supported: all capabilities are dropped.'
                        properties:
                          add:
                            items:
                              type: string
                            maxItems: 64
                            type: array
                            x-kubernetes-validations:
                            - message: 'containers run without privileges or capabilities: remove this field'
                              rule: size(self) == 0
                          drop:
                            items:
                              type: string
                            maxItems: 64
                            type: array
                        type: object
                      privileged:
                        description: 'Not supported: always false.'
                        type: boolean
                        x-kubernetes-validations:
                        - message: 'containers run without privileges or capabilities: remove this field'
                          rule: self == false
                      readOnlyRootFilesystem:
                        description: Whether the root filesystem is read-only. Defaults to `true`.
                        type: boolean
                      runAsGroup:
                        description: The primary group ID.
                        format: int64
                        maximum: 2147483647.0
                        minimum: 0.0
                        type: integer
                      runAsUser:
                        description: The user ID, which cannot be root.
                        format: int64
                        maximum: 2147483647.0
                        minimum: 1.0
                        type: integer
                    type: object
                  env:
                    description: Environment variables of the main container. The operator's own are rejected.
                    items:
                      description: An environment variable.
                      properties:
                        name:
                          description: Name of the variable.
                          maxLength: 128
                          minLength: 1
                          pattern: ^[-._a-zA-Z][-._a-zA-Z0-9]*$
                          type: string
                          x-kubernetes-validations:
                          - message: 'the operator sets KAFKA_HEAP_OPTS, KAFKA_LOG4J_OPTS, KAFKA_OPTS, LOG_DIR: choose another name'
                            rule: '!(self in [''KAFKA_HEAP_OPTS'', ''KAFKA_LOG4J_OPTS'', ''KAFKA_OPTS'', ''LOG_DIR''])'
                        value:
                          description: A literal value.
                          maxLength: 4096
                          type: string
                        valueFrom:
                          description: The source of the value, which is read when the container starts.
                          properties:
                            configMapKeyRef:
                              description: A key of a ConfigMap in this namespace.
                              properties:
                                key:
                                  description: The key in its data.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the object.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                                optional:
                                  description: Whether the pod starts even if the source is missing.
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                            fieldRef:
                              description: A field of the pod.
                              properties:
                                fieldPath:
                                  description: A path of the downward API, such as `status.hostIP`.
                                  maxLength: 512
                                  minLength: 1
                                  type: string
                              required:
                              - fieldPath
                              type: object
                            secretKeyRef:
                              description: A key of a Secret in this namespace.
                              properties:
                                key:
                                  description: The key in its data.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the object.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                                optional:
                                  description: Whether the pod starts even if the source is missing.
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: 'set exactly one of secretKeyRef, configMapKeyRef, fieldRef: others are not allowed'
                            rule: '(has(self.secretKeyRef) ? 1 : 0) + (has(self.configMapKeyRef) ? 1 : 0) + (has(self.fieldRef) ? 1 : 0) == 1'
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: set either value or valueFrom
                        rule: '!has(self.value) || !has(self.valueFrom)'
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  livenessProbe:
                    description: Timing of the liveness probe.
                    properties:
                      failureThreshold:
                        description: The number of consecutive failures after which the probe fails.
                        maximum: 100000.0
                        minimum: 1.0
                        type: integer
                      initialDelaySeconds:
                        description: The delay before the first probe.
                        maximum: 3600.0
                        minimum: 0.0
                        type: integer
                      periodSeconds:
                        description: The interval between probes.
                        maximum: 3600.0
                        minimum: 1.0
                        type: integer
                      timeoutSeconds:
                        description: The timeout of one probe.
                        maximum: 3600.0
                        minimum: 1.0
                        type: integer
                    type: object
                  metadata:
                    description: Labels and annotations to add to the pods.
                    properties:
                      annotations:
                        additionalProperties:
                          maxLength: 4096
                          type: string
                        description: Additional annotations.
                        maxProperties: 32
                        type: object
                        x-kubernetes-validations:
                        - message: 'keys under app.kubernetes.io/, statefulset.kubernetes.io/ and kafka.barnabas.dev/ are reserved for the operator: choose another prefix'
                          rule: self.all(k, k == 'app.kubernetes.io/part-of' || !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/') && !k.startsWith('statefulset.kubernetes.io/'))
                      labels:
                        additionalProperties:
                          maxLength: 63
                          pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                          type: string
                        description: Additional labels.
                        maxProperties: 32
                        type: object
                        x-kubernetes-validations:
                        - message: 'keys under app.kubernetes.io/, statefulset.kubernetes.io/ and kafka.barnabas.dev/ are reserved for the operator: choose another prefix'
                          rule: self.all(k, k == 'app.kubernetes.io/part-of' || !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/') && !k.startsWith('statefulset.kubernetes.io/'))
                    type: object
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels that a Kubernetes node must have to run the pods.
                    type: object
                  priorityClassName:
                    description: PriorityClass of the pods.
                    maxLength: 253
                    minLength: 1
                    type: string
                  readinessProbe:
                    description: Timing of the readiness probe.
                    properties:
                      failureThreshold:
                        description: The number of consecutive failures after which the probe fails.
                        maximum: 100000.0
                        minimum: 1.0
                        type: integer
                      initialDelaySeconds:
                        description: The delay before the first probe.
                        maximum: 3600.0
                        minimum: 0.0
                        type: integer
                      periodSeconds:
                        description: The interval between probes.
                        maximum: 3600.0
                        minimum: 1.0
                        type: integer
                      timeoutSeconds:
                        description: The timeout of one probe.
                        maximum: 3600.0
                        minimum: 1.0
                        type: integer
                    type: object
                  securityContext:
                    description: The user and groups of the pod.
                    properties:
                      fsGroup:
                        description: The group that owns the volumes.
                        format: int64
                        maximum: 2147483647.0
                        minimum: 0.0
                        type: integer
                      runAsGroup:
                        description: The primary group ID.
                        format: int64
                        maximum: 2147483647.0
                        minimum: 0.0
                        type: integer
                      runAsUser:
                        description: The user ID, which cannot be root.
                        format: int64
                        maximum: 2147483647.0
                        minimum: 1.0
                        type: integer
                      supplementalGroups:
                        description: Additional group IDs.
                        items:
                          format: int64
                          maximum: 2147483647.0
                          minimum: 0.0
                          type: integer
                        maxItems: 16
                        type: array
                    type: object
                  sidecars:
                    description: Containers that start before the main container and stop after it. Their names in the pod start with `sidecar-`.
                    items:
                      description: An additional container, without privileges or capabilities.
                      properties:
                        args:
                          description: Arguments of the entrypoint.
                          items:
                            maxLength: 4096
                            type: string
                          maxItems: 32
                          type: array
                        command:
                          description: Replaces the image's entrypoint.
                          items:
                            maxLength: 4096
                            type: string
                          maxItems: 32
                          type: array
                        env:
                          description: Environment variables.
                          items:
                            description: An environment variable.
                            properties:
                              name:
                                description: Name of the variable.
                                maxLength: 128
                                minLength: 1
                                pattern: ^[-._a-zA-Z][-._a-zA-Z0-9]*$
                                type: string
                              value:
                                description: A literal value.
                                maxLength: 4096
                                type: string
                              valueFrom:
                                description: The source of the value, which is read when the container starts.
                                properties:
                                  configMapKeyRef:
                                    description: A key of a ConfigMap in this namespace.
                                    properties:
                                      key:
                                        description: The key in its data.
                                        maxLength: 253
                                        minLength: 1
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        description: Name of the object.
                                        maxLength: 253
                                        minLength: 1
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                      optional:
                                        description: Whether the pod starts even if the source is missing.
                                        type: boolean
                                    required:
                                    - key
                                    - name
                                    type: object
                                  fieldRef:
                                    description: A field of the pod.
                                    properties:
                                      fieldPath:
                                        description: A path of the downward API, such as `status.hostIP`.
                                        maxLength: 512
                                        minLength: 1
                                        type: string
                                    required:
                                    - fieldPath
                                    type: object
                                  secretKeyRef:
                                    description: A key of a Secret in this namespace.
                                    properties:
                                      key:
                                        description: The key in its data.
                                        maxLength: 253
                                        minLength: 1
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        description: Name of the object.
                                        maxLength: 253
                                        minLength: 1
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                      optional:
                                        description: Whether the pod starts even if the source is missing.
                                        type: boolean
                                    required:
                                    - key
                                    - name
                                    type: object
                                type: object
                                x-kubernetes-validations:
                                - message: 'set exactly one of secretKeyRef, configMapKeyRef, fieldRef: others are not allowed'
                                  rule: '(has(self.secretKeyRef) ? 1 : 0) + (has(self.configMapKeyRef) ? 1 : 0) + (has(self.fieldRef) ? 1 : 0) == 1'
                            required:
                            - name
                            type: object
                            x-kubernetes-validations:
                            - message: set either value or valueFrom
                              rule: '!has(self.value) || !has(self.valueFrom)'
                          maxItems: 64
                          type: array
                          x-kubernetes-list-map-keys:
                          - name
                          x-kubernetes-list-type: map
                        image:
                          description: The container image.
                          maxLength: 512
                          minLength: 1
                          pattern: ^[^\s]+$
                          type: string
                        name:
                          description: Name of the sidecar.
                          maxLength: 50
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        resources:
                          description: Requests and limits of CPU and memory.
                          properties:
                            limits:
                              description: The maximum amounts.
                              properties:
                                cpu:
                                  minimum: 0.0
                                  pattern: ^[0-9]+(m|[.][0-9]{1,3})?$
                                  x-kubernetes-int-or-string: true
                                memory:
                                  minimum: 0.0
                                  pattern: ^[0-9]+([kMGT]|[KMGT]i)?$
                                  x-kubernetes-int-or-string: true
                              type: object
                            requests:
                              description: The reserved amounts.
                              properties:
                                cpu:
                                  minimum: 0.0
                                  pattern: ^[0-9]+(m|[.][0-9]{1,3})?$
                                  x-kubernetes-int-or-string: true
                                memory:
                                  minimum: 0.0
                                  pattern: ^[0-9]+([kMGT]|[KMGT]i)?$
                                  x-kubernetes-int-or-string: true
                              type: object
                          type: object
                        securityContext:
                          description: Security settings of the sidecar.
                          properties:
                            allowPrivilegeEscalation:
                              description: 'Not supported: always false.'
                              type: boolean
                              x-kubernetes-validations:
                              - message: 'containers run without privileges or capabilities: remove this field'
                                rule: self == false
                            capabilities:
                              description: 'Not supported: all capabilities are dropped.'
                              properties:
                                add:
                                  items:
                                    type: string
                                  maxItems: 64
                                  type: array
                                  x-kubernetes-validations:
                                  - message: 'containers run without privileges or capabilities: remove this field'
                                    rule: size(self) == 0
                                drop:
                                  items:
                                    type: string
                                  maxItems: 64
                                  type: array
                              type: object
                            privileged:
                              description: 'Not supported: always false.'
                              type: boolean
                              x-kubernetes-validations:
                              - message: 'containers run without privileges or capabilities: remove this field'
                                rule: self == false
                            readOnlyRootFilesystem:
                              description: Whether the root filesystem is read-only. Defaults to `true`.
                              type: boolean
                            runAsGroup:
                              description: The primary group ID.
                              format: int64
                              maximum: 2147483647.0
                              minimum: 0.0
                              type: integer
                            runAsUser:
                              description: The user ID, which cannot be root.
                              format: int64
                              maximum: 2147483647.0
                              minimum: 1.0
                              type: integer
                          type: object
                        volumeMounts:
                          description: Mounts of `volumes`. The operator's volumes cannot be mounted.
                          items:
                            description: A mount of an additional volume.
                            properties:
                              mountPath:
                                description: The absolute path in the container.
                                maxLength: 255
                                minLength: 1
                                pattern: ^(/[.]?[-_a-zA-Z0-9][-_.a-zA-Z0-9]*)+$
                                type: string
                              name:
                                description: A name in `volumes`.
                                maxLength: 50
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              readOnly:
                                description: Whether the mount is read-only.
                                type: boolean
                            required:
                            - mountPath
                            - name
                            type: object
                          maxItems: 8
                          type: array
                          x-kubernetes-list-map-keys:
                          - mountPath
                          x-kubernetes-list-type: map
                      required:
                      - image
                      - name
                      type: object
                    maxItems: 4
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  startupProbe:
                    description: Timing of the startup probe.
                    properties:
                      failureThreshold:
                        description: The number of consecutive failures after which the probe fails.
                        maximum: 100000.0
                        minimum: 1.0
                        type: integer
                      initialDelaySeconds:
                        description: The delay before the first probe.
                        maximum: 3600.0
                        minimum: 0.0
                        type: integer
                      periodSeconds:
                        description: The interval between probes.
                        maximum: 3600.0
                        minimum: 1.0
                        type: integer
                      timeoutSeconds:
                        description: The timeout of one probe.
                        maximum: 3600.0
                        minimum: 1.0
                        type: integer
                    type: object
                  terminationGracePeriodSeconds:
                    description: The time allowed for a controlled shutdown, in seconds. Defaults to 120.
                    format: int64
                    maximum: 3600.0
                    minimum: 10.0
                    type: integer
                  tolerations:
                    description: Taints that the pods tolerate; see `kubectl explain pod.spec.tolerations`.
                    items:
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          format: int64
                          type: integer
                        value:
                          type: string
                      type: object
                    type: array
                  topologySpreadConstraints:
                    description: Controls how pods are spread; see `kubectl explain pod.spec.topologySpreadConstraints`. By default, pods are spread across zones and nodes where possible.
                    items:
                      properties:
                        labelSelector:
                          properties:
                            matchExpressions:
                              items:
                                properties:
                                  key:
                                    type: string
                                  operator:
                                    type: string
                                  values:
                                    items:
                                      type: string
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              type: object
                          type: object
                        matchLabelKeys:
                          items:
                            type: string
                          type: array
                        maxSkew:
                          maximum: 2147483647.0
                          minimum: -2147483648.0
                          type: integer
                        minDomains:
                          maximum: 2147483647.0
                          minimum: -2147483648.0
                          type: integer
                        nodeAffinityPolicy:
                          type: string
                        nodeTaintsPolicy:
                          type: string
                        topologyKey:
                          type: string
                        whenUnsatisfiable:
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                      type: object
                    type: array
                  volumeMounts:
                    description: Mounts of `volumes` in the main container, below `/mnt`.
                    items:
                      description: A mount of an additional volume.
                      properties:
                        mountPath:
                          description: The absolute path in the container.
                          maxLength: 255
                          minLength: 1
                          pattern: ^(/[.]?[-_a-zA-Z0-9][-_.a-zA-Z0-9]*)+$
                          type: string
                          x-kubernetes-validations:
                          - message: 'is reserved: use a directory in /mnt other than config, plugins, pod and values'
                            rule: self.startsWith('/mnt/') && !self.matches('^/mnt/(config|plugins|pod|values)(/|$)')
                        name:
                          description: A name in `volumes`.
                          maxLength: 50
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        readOnly:
                          description: Whether the mount is read-only.
                          type: boolean
                      required:
                      - mountPath
                      - name
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - mountPath
                    x-kubernetes-list-type: map
                  volumes:
                    description: Additional volumes. Their names in the pod start with `extra-`.
                    items:
                      description: A volume with exactly one source.
                      properties:
                        configMap:
                          description: A ConfigMap in this namespace.
                          properties:
                            name:
                              description: Name of the ConfigMap.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                            optional:
                              description: Whether the pod starts even if the source is missing.
                              type: boolean
                          required:
                          - name
                          type: object
                        emptyDir:
                          description: A directory that is deleted with the pod.
                          properties:
                            medium:
                              description: '`Memory` for a tmpfs. Defaults to the node''s storage.'
                              pattern: ^Memory$
                              type: string
                            sizeLimit:
                              description: The maximum size, such as `1Gi`.
                              maxLength: 20
                              minLength: 1
                              pattern: ^[0-9]+([kMGT]|[KMGT]i)?$
                              type: string
                          type: object
                        name:
                          description: The name that mounts refer to.
                          maxLength: 50
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        secret:
                          description: A Secret in this namespace.
                          properties:
                            optional:
                              description: Whether the pod starts even if the source is missing.
                              type: boolean
                            secretName:
                              description: Name of the Secret.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - secretName
                          type: object
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: 'set exactly one of secret, configMap, emptyDir: others are not allowed'
                        rule: '(has(self.secret) ? 1 : 0) + (has(self.configMap) ? 1 : 0) + (has(self.emptyDir) ? 1 : 0) == 1'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                type: object
                x-kubernetes-validations:
                - message: 'a mount names an unknown volume: add it to template.volumes'
                  rule: (!has(self.volumeMounts) || self.volumeMounts.all(m, has(self.volumes) && self.volumes.exists(v, v.name == m.name))) && (!has(self.sidecars) || self.sidecars.all(s, !has(s.volumeMounts) || s.volumeMounts.all(m, has(self.volumes) && self.volumes.exists(v, v.name == m.name))))
            required:
            - clusterRef
            type: object
            x-kubernetes-preserve-unknown-fields: true
            x-kubernetes-validations:
            - message: 'storage cannot change: connectors would lose their offsets. Restore it, or create another KafkaConnect'
              rule: has(self.storage) == has(oldSelf.storage) && (!has(self.storage) || self.storage == oldSelf.storage)
            - message: 'has an unknown field: use only access, clusterRef, config, image, imagePullPolicy, imagePullSecrets, jvmOptions, logLevel, metrics, pluginMount, plugins, quotas, replicas, resources, secrets, serviceAccountAnnotations, storage, template'
              rule: 'size(dyn(self)) <= 1 + (has(dyn(self).access) ? 1 : 0) + (has(dyn(self).config) ? 1 : 0) + (has(dyn(self).image) ? 1 : 0) + (has(dyn(self).imagePullPolicy) ? 1 : 0) + (has(dyn(self).imagePullSecrets) ? 1 : 0) + (has(dyn(self).jvmOptions) ? 1 : 0) + (has(dyn(self).logLevel) ? 1 : 0) + (has(dyn(self).metrics) ? 1 : 0) + (has(dyn(self).pluginMount) ? 1 : 0) + (has(dyn(self).plugins) ? 1 : 0) + (has(dyn(self).quotas) ? 1 : 0) + (has(dyn(self).replicas) ? 1 : 0) + (has(dyn(self).resources) ? 1 : 0) + (has(dyn(self).secrets) ? 1 : 0) + (has(dyn(self).serviceAccountAnnotations) ? 1 : 0) + (has(dyn(self).storage) ? 1 : 0) + (has(dyn(self).template) ? 1 : 0)'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the Connect cluster.
            properties:
              conditions:
                default: []
                description: The workers' conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning` only while true.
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
              connectorClasses:
                description: The installed connector classes. Lists the first 256.
                items:
                  description: An installed connector class.
                  properties:
                    class:
                      description: The value for `class` in a KafkaConnector.
                      type: string
                    type:
                      description: '`source` or `sink`.'
                      type: string
                    version:
                      description: The version that the plugin reports.
                      type: string
                  required:
                  - class
                  - type
                  type: object
                maxItems: 256
                type: array
              observedGeneration:
                description: The `metadata.generation` that this status reflects.
                format: int64
                type: integer
              offsetTopics:
                description: The offset topics of the workers and their connectors whose names the operator passes to the brokers, because backups would not recognize them.
                items:
                  type: string
                type: array
              readyReplicas:
                default: 0
                description: The number of workers that have joined the Connect cluster.
                format: int32
                type: integer
              replicas:
                default: 0
                description: The number of existing workers.
                format: int32
                type: integer
              selector:
                description: The label selector of the workers' pods, for autoscalers.
                type: string
              storage:
                description: The group and the internal topics.
                properties:
                  configTopic:
                    description: The workers' `config.storage.topic`.
                    maxLength: 249
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                  groupId:
                    description: The workers' `group.id`.
                    maxLength: 200
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                  offsetTopic:
                    description: The workers' `offset.storage.topic`.
                    maxLength: 249
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                  statusTopic:
                    description: The workers' `status.storage.topic`.
                    maxLength: 249
                    minLength: 1
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                required:
                - configTopic
                - groupId
                - offsetTopic
                - statusTopic
                type: object
              tlsSecretName:
                description: Name of the Secret with `ca.crt`, `tls.crt` and `tls.key` for the REST API.
                type: string
              updatedReplicas:
                default: 0
                description: The number of workers that run the current spec.
                format: int32
                type: integer
              url:
                description: The URL of the REST API, which requires the client certificate in `tlsSecretName`.
                type: string
            type: object
        required:
        - spec
        title: KafkaConnect
        type: object
        x-kubernetes-validations:
        - message: 'the name is part of pod and Service names: use at most 40 lowercase letters, digits and ''-'', and start with a letter'
          rule: size(self.metadata.name) <= 40 && self.metadata.name.matches('^[a-z][-a-z0-9]*$')
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
