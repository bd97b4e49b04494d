apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: kafkamirrors.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaMirror
    plural: kafkamirrors
    shortNames:
    - kmi
    singular: kafkamirror
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the mirror is in the requested state
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Name of the KafkaConnect
      jsonPath: .spec.connectRef.name
      name: Connect
      type: string
    - description: Bootstrap servers of the source cluster
      jsonPath: .spec.source.bootstrapServers
      name: Source
      type: string
    - description: Records that are not copied yet
      jsonPath: .status.lag.records
      name: Lag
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
        description: KafkaMirror copies topics and consumer group offsets from another Kafka cluster, under the same names. It runs MirrorMaker 2 on a KafkaConnect, whose KafkaCluster is the target.
        properties:
          spec:
            description: The desired state of a mirror.
            properties:
              connectRef:
                description: The KafkaConnect that runs MirrorMaker 2. Its KafkaCluster is the target. Immutable.
                properties:
                  name:
                    description: Name of the KafkaConnect.
                    maxLength: 40
                    minLength: 1
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: 'connectRef cannot change: all records would be copied again. Restore it, or create another KafkaMirror'
                  rule: self == oldSelf
              engine:
                default: MirrorMaker2
                description: The engine that copies the records. Immutable.
                enum:
                - MirrorMaker2
                type: string
                x-kubernetes-validations:
                - message: 'engine cannot change: restore it, or create another KafkaMirror'
                  rule: self == oldSelf
              excludeGroups:
                description: The groups to leave out, even if they match `groups`.
                items:
                  maxLength: 255
                  minLength: 1
                  pattern: ^[^\x00-\x1f]+$
                  type: string
                maxItems: 1000
                type: array
                x-kubernetes-list-type: set
              excludeTopics:
                description: The topics to leave out, even if they match `topics`.
                items:
                  maxLength: 249
                  minLength: 1
                  pattern: ^[a-zA-Z0-9._*-]+$
                  type: string
                maxItems: 1000
                type: array
                x-kubernetes-list-type: set
              groups:
                description: The consumer groups whose offsets are synchronized while they have no members in the target. `*` matches any characters. Defaults to all groups. `[]` selects none.
                items:
                  maxLength: 255
                  minLength: 1
                  pattern: ^[^\x00-\x1f]+$
                  type: string
                maxItems: 1000
                type: array
              mirrorMaker:
                description: Settings of the engine `MirrorMaker2`.
                properties:
                  checkpointConfig:
                    additionalProperties:
                      x-kubernetes-preserve-unknown-fields: true
                    description: Configs of the `MirrorCheckpointConnector`, which synchronizes group offsets.
                    maxProperties: 1000
                    type: object
                  sourceConfig:
                    additionalProperties:
                      x-kubernetes-preserve-unknown-fields: true
                    description: Configs of the `MirrorSourceConnector`, which copies records and topic configs.
                    maxProperties: 1000
                    type: object
                  tasks:
                    description: The maximum number of tasks that copy records. Defaults to 4.
                    maximum: 1000.0
                    minimum: 1.0
                    type: integer
                type: object
              source:
                description: The cluster to copy from. It is only read.
                properties:
                  allowPlaintext:
                    description: Allows the authentication type `plain` without `tls`, which exposes the password.
                    type: boolean
                  authentication:
                    description: The credentials. By default, the connection is not authenticated.
                    properties:
                      certificateKey:
                        description: The key with the PEM client certificate. Defaults to `tls.crt`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      passwordKey:
                        description: The key with the SASL password. Defaults to `password`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      privateKeyKey:
                        description: The key with the PEM private key, in PKCS#8 format. Defaults to `tls.key`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      secretName:
                        description: Name of the Secret.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      type:
                        description: The mechanism.
                        enum:
                        - scram-sha-512
                        - scram-sha-256
                        - plain
                        - tls
                        type: string
                      username:
                        description: The SASL user name. Defaults to the Secret's key `username`.
                        maxLength: 255
                        minLength: 1
                        pattern: ^[^\x00-\x1f]+$
                        type: string
                    required:
                    - secretName
                    - type
                    type: object
                  bootstrapServers:
                    description: Comma-separated `host:port` addresses.
                    maxLength: 4096
                    minLength: 1
                    pattern: ^[-_.:\[\]a-zA-Z0-9]+:[0-9]{1,5}( *, *[-_.:\[\]a-zA-Z0-9]+:[0-9]{1,5})*$
                    type: string
                  tls:
                    description: Enables TLS. `{}` trusts the public CAs.
                    properties:
                      ca:
                        description: The PEM certificates of the CAs to trust instead of the public ones.
                        properties:
                          key:
                            default: ca.crt
                            description: The key in the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          secretName:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - secretName
                        type: object
                    type: object
                required:
                - bootstrapServers
                type: object
                x-kubernetes-validations:
                - message: 'a client certificate requires TLS: set source.tls'
                  rule: '!has(self.authentication) || self.authentication.type != ''tls'' || has(self.tls)'
                - message: 'SASL/PLAIN would send the password unencrypted: set source.tls, or source.allowPlaintext: true'
                  rule: '!has(self.authentication) || self.authentication.type != ''plain'' || has(self.tls) || (has(self.allowPlaintext) && self.allowPlaintext)'
              state:
                default: running
                description: The requested state.
                enum:
                - running
                - paused
                - stopped
                type: string
              topics:
                description: The topics to copy. `*` matches any characters. Kafka's and MirrorMaker's internal topics, `_schemas` and the KafkaConnect's own topics are never copied.
                items:
                  maxLength: 249
                  minLength: 1
                  pattern: ^[a-zA-Z0-9._*-]+$
                  type: string
                maxItems: 1000
                minItems: 1
                type: array
                x-kubernetes-list-type: set
            required:
            - connectRef
            - source
            - topics
            type: object
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the mirror. Contains no values of Secrets.
            properties:
              conditions:
                default: []
                description: The mirror's conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning` only while true.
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
              configsNotCopied:
                description: A summary of the target topics that lack their source's cleanup policy or retention, or whose configs are unknown.
                type: string
              gaps:
                description: Up to 1,000 partitions in which the source deleted records before they were copied. Gaps are found by sampling, so an empty list does not prove that the copy is complete.
                items:
                  description: Source offsets that were deleted before they were copied. Spans all gaps of a partition.
                  properties:
                    end:
                      description: The offset after the last one that was not copied.
                      format: int64
                      type: integer
                    partition:
                      description: The index of the partition.
                      format: int32
                      type: integer
                    start:
                      description: The first offset that was not copied.
                      format: int64
                      type: integer
                    time:
                      description: When the gap was found, or last grew.
                      format: date-time
                      type: string
                    topic:
                      description: The name of the topic.
                      type: string
                  required:
                  - end
                  - partition
                  - start
                  - time
                  - topic
                  type: object
                type: array
              lag:
                description: The source records that are not copied yet. Absent while the operator cannot read the source.
                properties:
                  records:
                    description: The sum over all partitions, in offsets. Transaction markers count as records, except at the end of a partition that is read completely.
                    format: int64
                    type: integer
                  sampleTime:
                    description: When this value was measured.
                    format: date-time
                    type: string
                required:
                - records
                - sampleTime
                type: object
              mirrorMaker:
                description: The connectors of MirrorMaker 2.
                properties:
                  checkpoint:
                    description: The connector that synchronizes group offsets. Absent if no groups are selected.
                    properties:
                      configErrors:
                        description: The errors in the requested config. While there are any, the previous config stays in effect. Lists the first 32.
                        items:
                          description: An error in one config.
                          properties:
                            field:
                              description: Name of the config.
                              type: string
                            message:
                              description: The cause.
                              type: string
                          required:
                          - field
                          - message
                          type: object
                        maxItems: 32
                        type: array
                      connectorName:
                        description: The connector's name in Kafka Connect, set once this resource manages it.
                        type: string
                      failedTasks:
                        description: The number of failed tasks.
                        format: int32
                        type: integer
                      restarts:
                        description: The automatic restarts. Reset when the config changes, and when the connector has run for 10 minutes after a restart.
                        properties:
                          count:
                            description: The number of restarts.
                            format: int32
                            type: integer
                          lastTime:
                            description: The time of the last restart.
                            format: date-time
                            type: string
                        required:
                        - count
                        - lastTime
                        type: object
                      runningTasks:
                        description: The number of running tasks.
                        format: int32
                        type: integer
                      state:
                        description: 'The state that Kafka Connect reports: `RUNNING`, `PAUSED`, `STOPPED`, `FAILED`, `RESTARTING` or `UNASSIGNED`.'
                        type: string
                      tasks:
                        description: The tasks. Of more than 64, those that have failed are listed first.
                        items:
                          description: The state of a task.
                          properties:
                            error:
                              description: The exception and root cause of a failed task.
                              type: string
                            id:
                              description: The task's number.
                              format: int32
                              type: integer
                            state:
                              description: The state that Kafka Connect reports.
                              type: string
                            worker:
                              description: Name of the pod that runs the task.
                              type: string
                          required:
                          - id
                          - state
                          - worker
                          type: object
                        maxItems: 64
                        type: array
                      type:
                        description: '`source` or `sink`.'
                        type: string
                    type: object
                  source:
                    description: The connector that copies records.
                    properties:
                      configErrors:
                        description: The errors in the requested config. While there are any, the previous config stays in effect. Lists the first 32.
                        items:
                          description: An error in one config.
                          properties:
                            field:
                              description: Name of the config.
                              type: string
                            message:
                              description: The cause.
                              type: string
                          required:
                          - field
                          - message
                          type: object
                        maxItems: 32
                        type: array
                      connectorName:
                        description: The connector's name in Kafka Connect, set once this resource manages it.
                        type: string
                      failedTasks:
                        description: The number of failed tasks.
                        format: int32
                        type: integer
                      restarts:
                        description: The automatic restarts. Reset when the config changes, and when the connector has run for 10 minutes after a restart.
                        properties:
                          count:
                            description: The number of restarts.
                            format: int32
                            type: integer
                          lastTime:
                            description: The time of the last restart.
                            format: date-time
                            type: string
                        required:
                        - count
                        - lastTime
                        type: object
                      runningTasks:
                        description: The number of running tasks.
                        format: int32
                        type: integer
                      state:
                        description: 'The state that Kafka Connect reports: `RUNNING`, `PAUSED`, `STOPPED`, `FAILED`, `RESTARTING` or `UNASSIGNED`.'
                        type: string
                      tasks:
                        description: The tasks. Of more than 64, those that have failed are listed first.
                        items:
                          description: The state of a task.
                          properties:
                            error:
                              description: The exception and root cause of a failed task.
                              type: string
                            id:
                              description: The task's number.
                              format: int32
                              type: integer
                            state:
                              description: The state that Kafka Connect reports.
                              type: string
                            worker:
                              description: Name of the pod that runs the task.
                              type: string
                          required:
                          - id
                          - state
                          - worker
                          type: object
                        maxItems: 64
                        type: array
                      type:
                        description: '`source` or `sink`.'
                        type: string
                    type: object
                required:
                - source
                type: object
              morePartitions:
                description: A summary of the topics that have more partitions in the target than in the source.
                type: string
              observedGeneration:
                description: The `metadata.generation` that this status reflects.
                format: int64
                type: integer
              partitions:
                description: The number of partitions of those topics.
                format: int32
                type: integer
              shorterRetention:
                description: A summary of the target topics that set a shorter retention than their source has.
                type: string
              sourceAddress:
                description: The bootstrap servers with which the operator last measured the source.
                type: string
              sourceClusterId:
                description: The cluster ID of the source. If it changes, the mirror stops until its spec is edited.
                type: string
              sourceTopicIds:
                additionalProperties:
                  type: string
                description: The IDs of up to 1,000 source topics for which the mirror has offsets, by name. If one changes, the mirror stops.
                type: object
              targetTopicIds:
                additionalProperties:
                  type: string
                description: The IDs of their copies. If one changes, the mirror stops.
                type: object
              topics:
                description: The number of source topics that the spec selects.
                format: int32
                type: integer
              uncheckedSince:
                description: Since when the operator has failed to measure the source or to compare the topics.
                format: date-time
                type: string
            type: object
        required:
        - spec
        title: KafkaMirror
        type: object
        x-kubernetes-validations:
        - message: 'the name is part of topic names: use at most 63 characters'
          rule: size(self.metadata.name) <= 63
    selectableFields:
    - jsonPath: .spec.connectRef.name
    served: true
    storage: true
    subresources:
      status: {}
