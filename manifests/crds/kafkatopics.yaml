apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: kafkatopics.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaTopic
    plural: kafkatopics
    shortNames:
    - kto
    singular: kafkatopic
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the topic matches the spec
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Name of the KafkaCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: Topic name in Kafka
      jsonPath: .status.topicName
      name: Topic
      type: string
    - description: Number of partitions
      jsonPath: .status.partitions
      name: Partitions
      type: integer
    - description: Replication factor
      jsonPath: .status.replicas
      name: Replicas
      type: integer
    - description: Partitions with out-of-sync replicas
      jsonPath: .status.underReplicated
      name: Under-Replicated
      type: integer
    - description: Approximate size of one replica, including the bucket
      jsonPath: .status.usage.size
      name: Size
      type: string
    - description: Approximate bytes produced per second
      jsonPath: .status.usage.bytesInPerSecond
      name: Bytes-In
      priority: 1
      type: integer
    - description: Approximate bytes consumed per second
      jsonPath: .status.usage.bytesOutPerSecond
      name: Bytes-Out
      priority: 1
      type: integer
    - description: Whether the operator leaves the topic unchanged
      jsonPath: .status.paused
      name: Paused
      type: boolean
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
        description: KafkaTopic describes a topic of a KafkaCluster. An existing topic is adopted, and changes made outside this resource are reverted.
        properties:
          spec:
            description: The desired state of a Kafka topic.
            properties:
              clusterRef:
                description: The KafkaCluster that the topic belongs to. After a change, the resource adopts the topic of that cluster, and never creates it. The topic in the previous cluster is kept.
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
              config:
                additionalProperties:
                  x-kubernetes-int-or-string: true
                description: 'Kafka topic configs, for example `retention.ms: 3600000`. All values except integers must be quoted. Configs that are not listed are reset to the broker''s default, unless a cluster link copied them. An existing topic is adopted only if all of its other overrides are listed.'
                maxProperties: 100
                type: object
                x-kubernetes-validations:
                - message: 'a config is a broker config: set it in the KafkaCluster, or use a topic config such as retention.ms'
                  messageExpression: self.filter(k, !(!(['log.'].exists(m, k.startsWith(m)))))[0] + (' is a broker config:' + ' set it in the KafkaCluster, or use a topic config such as retention.ms')
                  rule: self.all(k, !(['log.'].exists(m, k.startsWith(m))))
                - message: 'a config is not a topic config supported by this version: correct or remove the name'
                  messageExpression: self.filter(k, !(['log.'].exists(m, k.startsWith(m)) || k in ['barnabas.durable.acks','cleanup.policy','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','delete.retention.ms','errors.deadletterqueue.group.enable','file.delete.delay.ms','flush.messages','flush.ms','follower.replication.throttled.replicas','index.interval.bytes','key.schema.validation','key.subject.name.strategy','leader.replication.throttled.replicas','local.retention.bytes','local.retention.ms','max.compaction.lag.ms','max.decompressed.message.bytes','max.message.bytes','message.timestamp.after.max.ms','message.timestamp.before.max.ms','message.timestamp.type','min.cleanable.dirty.ratio','min.compaction.lag.ms','min.insync.replicas','preallocate','remote.copy.lag.bytes','remote.copy.lag.ms','remote.log.copy.disable','remote.log.delete.on.disable','remote.storage.enable','retention.bytes','retention.ms','schema.validation.mode','segment.bytes','segment.index.bytes','segment.jitter.ms','segment.ms','unclean.leader.election.enable','value.schema.validation','value.subject.name.strategy']))[0] + (' is not a topic config supported by this version:' + ' correct or remove the name')
                  rule: self.all(k, ['log.'].exists(m, k.startsWith(m)) || k in ['barnabas.durable.acks','cleanup.policy','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','delete.retention.ms','errors.deadletterqueue.group.enable','file.delete.delay.ms','flush.messages','flush.ms','follower.replication.throttled.replicas','index.interval.bytes','key.schema.validation','key.subject.name.strategy','leader.replication.throttled.replicas','local.retention.bytes','local.retention.ms','max.compaction.lag.ms','max.decompressed.message.bytes','max.message.bytes','message.timestamp.after.max.ms','message.timestamp.before.max.ms','message.timestamp.type','min.cleanable.dirty.ratio','min.compaction.lag.ms','min.insync.replicas','preallocate','remote.copy.lag.bytes','remote.copy.lag.ms','remote.log.copy.disable','remote.log.delete.on.disable','remote.storage.enable','retention.bytes','retention.ms','schema.validation.mode','segment.bytes','segment.index.bytes','segment.jitter.ms','segment.ms','unclean.leader.election.enable','value.schema.validation','value.subject.name.strategy'])
                - message: 'a config must keep its default: no other value is supported'
                  messageExpression: ([[['preallocate','false']].filter(p, p[0] in self && !(self[p[0]] in [p[1]]))[0]].map(p, p[0] + (" must keep its default:" + " only '") + p[1] + "' is supported")[0])
                  rule: (![['preallocate','false']].exists(p, p[0] in self && !(self[p[0]] in [p[1]])))
                - message: a config must be an integer within its bounds
                  messageExpression: ([[['compression.zstd.level','-131072','22'],['index.interval.bytes','0','2147483647'],['max.message.bytes','0','2147483647'],['compression.lz4.level','1','17'],['max.decompressed.message.bytes','1','2147483639'],['min.insync.replicas','1','2147483647'],['segment.index.bytes','4','2147483647'],['segment.bytes','1048576','2147483647']].filter(p, p[0] in self && (!(type(self[p[0]]) in [int] || !(self[p[0]] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[p[0]]) || self[p[0]].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[p[0]].charAt(0) in ['+','-'])) || int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2])))[0]].map(p, p[0] + ' must be an integer from ' + p[1] + ' to ' + p[2])[0])
                  rule: (![['compression.zstd.level','-131072','22'],['index.interval.bytes','0','2147483647'],['max.message.bytes','0','2147483647'],['compression.lz4.level','1','17'],['max.decompressed.message.bytes','1','2147483639'],['min.insync.replicas','1','2147483647'],['segment.index.bytes','4','2147483647'],['segment.bytes','1048576','2147483647']].exists(p, p[0] in self && (!(type(self[p[0]]) in [int] || !(self[p[0]] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[p[0]]) || self[p[0]].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[p[0]].charAt(0) in ['+','-'])) || int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))))
                - message: retention.bytes must be an integer
                  rule: '!(''retention.bytes'' in self) || (int(self[''retention.bytes'']) == int(self[''retention.bytes'']))'
                - message: local.retention.bytes must be an integer, -2 or more
                  rule: '!(''local.retention.bytes'' in self) || (int(self[''local.retention.bytes'']) >= -2)'
                - message: local.retention.ms must be an integer, -2 or more
                  rule: '!(''local.retention.ms'' in self) || (int(self[''local.retention.ms'']) >= -2)'
                - message: remote.copy.lag.bytes must be an integer, -1 or more
                  rule: '!(''remote.copy.lag.bytes'' in self) || (int(self[''remote.copy.lag.bytes'']) >= -1)'
                - message: remote.copy.lag.ms must be an integer, -1 or more
                  rule: '!(''remote.copy.lag.ms'' in self) || (int(self[''remote.copy.lag.ms'']) >= -1)'
                - message: retention.ms must be an integer, -1 or more
                  rule: '!(''retention.ms'' in self) || (int(self[''retention.ms'']) >= -1)'
                - message: a config must be an integer, 0 or more
                  messageExpression: self.filter(k, !(!(k in ['delete.retention.ms','file.delete.delay.ms','flush.ms','message.timestamp.after.max.ms','message.timestamp.before.max.ms','min.compaction.lag.ms','segment.jitter.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 0)))[0] + (' must be an integer, 0 or more')
                  rule: self.all(k, !(k in ['delete.retention.ms','file.delete.delay.ms','flush.ms','message.timestamp.after.max.ms','message.timestamp.before.max.ms','min.compaction.lag.ms','segment.jitter.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 0))
                - message: flush.messages must be an integer, 1 or more
                  rule: '!(''flush.messages'' in self) || (int(self[''flush.messages'']) >= 1)'
                - message: max.compaction.lag.ms must be an integer, 1 or more
                  rule: '!(''max.compaction.lag.ms'' in self) || (int(self[''max.compaction.lag.ms'']) >= 1)'
                - message: segment.ms must be an integer, 1 or more
                  rule: '!(''segment.ms'' in self) || (int(self[''segment.ms'']) >= 1)'
                - message: compression.gzip.level must be an integer from 1 to 9, or -1
                  rule: '!(''compression.gzip.level'' in self) || (int(self[''compression.gzip.level'']) == -1 || int(self[''compression.gzip.level'']) >= 1 && int(self[''compression.gzip.level'']) <= 9)'
                - message: min.cleanable.dirty.ratio must be a decimal number from 0 to 1, quoted
                  rule: '!(''min.cleanable.dirty.ratio'' in self) || (double(self[''min.cleanable.dirty.ratio'']) >= 0.0 && double(self[''min.cleanable.dirty.ratio'']) <= 1.0)'
                - message: a config must be the string 'true' or 'false', quoted
                  messageExpression: self.filter(k, !(!(k in ['barnabas.durable.acks','errors.deadletterqueue.group.enable','remote.log.copy.disable','remote.log.delete.on.disable','remote.storage.enable','unclean.leader.election.enable']) || (self[k] in ['true', 'false'])))[0] + (' must be the string \'true\' or \'false\', quoted')
                  rule: self.all(k, !(k in ['barnabas.durable.acks','errors.deadletterqueue.group.enable','remote.log.copy.disable','remote.log.delete.on.disable','remote.storage.enable','unclean.leader.election.enable']) || (self[k] in ['true', 'false']))
                - message: 'message.timestamp.type must be one of: CreateTime | LogAppendTime'
                  rule: '!(''message.timestamp.type'' in self) || (self[''message.timestamp.type''] in [''CreateTime'',''LogAppendTime''])'
                - message: 'key.subject.name.strategy must be one of: TopicNameStrategy | RecordNameStrategy | TopicRecordNameStrategy'
                  rule: '!(''key.subject.name.strategy'' in self) || (self[''key.subject.name.strategy''] in [''TopicNameStrategy'',''RecordNameStrategy'',''TopicRecordNameStrategy''])'
                - message: 'value.subject.name.strategy must be one of: TopicNameStrategy | RecordNameStrategy | TopicRecordNameStrategy'
                  rule: '!(''value.subject.name.strategy'' in self) || (self[''value.subject.name.strategy''] in [''TopicNameStrategy'',''RecordNameStrategy'',''TopicRecordNameStrategy''])'
                - message: 'cleanup.policy must be one of: delete | compact | compact,delete | delete,compact'
                  rule: '!(''cleanup.policy'' in self) || (self[''cleanup.policy''] in [''delete'',''compact'',''compact,delete'',''delete,compact'',''compact, delete'',''delete, compact'',''''])'
                - message: 'schema.validation.mode must be one of: enforce | report'
                  rule: '!(''schema.validation.mode'' in self) || (self[''schema.validation.mode''] in [''enforce'',''report''])'
                - message: 'key.schema.validation must be one of: off | id | payload'
                  rule: '!(''key.schema.validation'' in self) || (self[''key.schema.validation''] in [''off'',''id'',''payload''])'
                - message: 'value.schema.validation must be one of: off | id | payload'
                  rule: '!(''value.schema.validation'' in self) || (self[''value.schema.validation''] in [''off'',''id'',''payload''])'
                - message: 'compression.type must be one of: uncompressed | zstd | lz4 | snappy | gzip | producer'
                  rule: '!(''compression.type'' in self) || (self[''compression.type''] in [''uncompressed'',''zstd'',''lz4'',''snappy'',''gzip'',''producer''])'
              deletionPolicy:
                default: Retain
                description: Controls what deleting this resource does. `Retain` (default) keeps the topic and its records. `Delete` deletes them, unless another KafkaTopic refers to the same topic or this resource never managed it (see `status.topicId`).
                enum:
                - Retain
                - Delete
                type: string
              partitions:
                description: The number of partitions. A topic can only gain some, which changes how keys map to partitions. If omitted, a new topic gets the broker's `num.partitions`, and the operator does not manage the count.
                maximum: 100000.0
                minimum: 1.0
                type: integer
              placement:
                description: Restricts the brokers that host the topic. Requires `partitions` and `replicas`. A change reassigns replicas, limited by the cluster's `replicationThrottle`. By default, any broker is eligible.
                properties:
                  pools:
                    description: The eligible node pools of the KafkaCluster. Defaults to all broker pools.
                    items:
                      maxLength: 30
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  racks:
                    description: The eligible values of `broker.rack`, which are zones unless the KafkaCluster overrides them. Defaults to all racks.
                    items:
                      maxLength: 63
                      minLength: 1
                      pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                type: object
                x-kubernetes-validations:
                - message: 'placement must list pools or racks: add some, or remove the field'
                  rule: has(self.pools) || has(self.racks)
              replicas:
                description: The replication factor, which can be changed later. Replicas are spread across racks. If omitted, a new topic gets the broker's `default.replication.factor` (3 in a cluster with 3 brokers), and the operator does not manage it.
                maximum: 1000.0
                minimum: 1.0
                type: integer
              topicName:
                description: The topic name in Kafka. Defaults to `metadata.name`. Immutable.
                maxLength: 249
                minLength: 1
                pattern: ^[a-zA-Z0-9._-]+$
                type: string
                x-kubernetes-validations:
                - message: '''.'' and ''..'' are not topic names: choose another'
                  rule: self != '.' && self != '..'
                - message: 'names that start with ''__'' are reserved for internal topics: choose another'
                  rule: '!self.startsWith(''__'')'
            required:
            - clusterRef
            type: object
            x-kubernetes-preserve-unknown-fields: true
            x-kubernetes-validations:
            - message: 'min.insync.replicas is greater than replicas, which would block producers: lower it, or raise replicas'
              rule: '!has(self.replicas) || !has(self.config) || !(''min.insync.replicas'' in self.config) || int(self.config[''min.insync.replicas'']) <= self.replicas'
            - message: 'placement requires partitions and replicas: set both'
              rule: '!has(self.placement) || (has(self.partitions) && has(self.replicas))'
            - message: 'min.compaction.lag.ms is greater than max.compaction.lag.ms: lower it'
              rule: '!has(self.config) || !(''min.compaction.lag.ms'' in self.config) || !(''max.compaction.lag.ms'' in self.config) || int(self.config[''min.compaction.lag.ms'']) <= int(self.config[''max.compaction.lag.ms''])'
            - message: 'has an unknown field: use only clusterRef, config, deletionPolicy, partitions, placement, replicas, topicName'
              rule: 'size(dyn(self)) <= 1 + (has(dyn(self).config) ? 1 : 0) + (has(dyn(self).deletionPolicy) ? 1 : 0) + (has(dyn(self).partitions) ? 1 : 0) + (has(dyn(self).placement) ? 1 : 0) + (has(dyn(self).replicas) ? 1 : 0) + (has(dyn(self).topicName) ? 1 : 0)'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the topic.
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
              conditions:
                default: []
                description: The topic's conditions. `Ready` is always present; `Reconciling` and `Stalled` only while true.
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
              copiedConfigs:
                description: The configs that a cluster link copied and the spec omits. They keep their values.
                items:
                  type: string
                type: array
              movedFrom:
                description: The KafkaCluster that had the topic before `spec.clusterRef` changed. Set until the resource adopts a topic again.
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
              observedGeneration:
                description: The `metadata.generation` that this status reflects.
                format: int64
                type: integer
              partitions:
                description: The current number of partitions.
                format: int32
                type: integer
              paused:
                description: Whether the annotation `kafka.barnabas.dev/paused` keeps the operator from creating or changing the topic.
                type: boolean
              replicas:
                description: The current replication factor.
                format: int32
                type: integer
              topicId:
                description: The Kafka topic ID, set once this resource manages the topic. It changes if the topic is deleted and recreated.
                type: string
              topicName:
                description: The topic's name in Kafka.
                type: string
              underReplicated:
                description: The number of partitions with out-of-sync replicas.
                format: int32
                type: integer
              usage:
                description: The approximate size and traffic, updated only after significant changes. Absent until the topic has held records.
                properties:
                  bytesInPerSecond:
                    description: Bytes produced per second.
                    format: int64
                    type: integer
                  bytesOutPerSecond:
                    description: Bytes consumed per second.
                    format: int64
                    type: integer
                  localBytes:
                    description: The bytes on the volumes, counting one replica of each partition.
                    format: int64
                    type: integer
                  recordsInPerSecond:
                    description: Records produced per second.
                    format: int64
                    type: integer
                  remoteBytes:
                    description: The bytes in the bucket, some of which may be on the volumes too. Absent if the brokers do not report them; `sizeBytes` then counts only the volumes.
                    format: int64
                    type: integer
                  sampleTime:
                    description: When these values were measured.
                    format: date-time
                    type: string
                  size:
                    description: '`sizeBytes` as a rounded quantity, such as `1.5Gi`.'
                    type: string
                  sizeBytes:
                    description: The size of the retained records on the volumes or in the bucket, counting each once.
                    format: int64
                    type: integer
                required:
                - sampleTime
                - size
                - sizeBytes
                type: object
            type: object
        required:
        - spec
        title: KafkaTopic
        type: object
        x-kubernetes-validations:
        - message: 'clusterRef cannot change until the operator has set status.clusterRef: upgrade the operator, or wait for it'
          rule: self.spec.clusterRef == oldSelf.spec.clusterRef || !has(oldSelf.status) || has(oldSelf.status.clusterRef) || !has(oldSelf.status.topicId)
        - message: 'the name is too long for a Kafka topic: set spec.topicName (249 characters at most)'
          rule: has(self.spec.topicName) || (size(self.metadata.name) <= 249 && self.metadata.name != '.')
        - message: 'topicName cannot change: Kafka cannot rename topics. Restore it. If this KafkaTopic was never Ready, delete it and apply it again'
          rule: '(has(self.spec.topicName) ? self.spec.topicName : self.metadata.name) == (has(oldSelf.spec.topicName) ? oldSelf.spec.topicName : oldSelf.metadata.name)'
        - message: 'partitions cannot decrease below status.partitions: Kafka cannot remove partitions. Restore the number, or create another topic'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.partitions) || !has(oldSelf.spec.partitions) || !has(self.spec.partitions) || self.spec.partitions >= oldSelf.spec.partitions || self.spec.partitions >= oldSelf.status.partitions'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
