{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
    - description: Whether the topic is as the spec says
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The KafkaCluster that it belongs to
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: Its name in Kafka
      jsonPath: .status.topicName
      name: Topic
      type: string
    - description: Its number of partitions
      jsonPath: .status.partitions
      name: Partitions
      type: integer
    - description: Its replication factor
      jsonPath: .status.replicas
      name: Replicas
      type: integer
    - description: Partitions with fewer replicas in sync than they have
      jsonPath: .status.underReplicated
      name: Under-Replicated
      type: integer
    - description: Why the operator cannot go on, empty when it can
      jsonPath: .status.conditions[?(@.type=="Stalled")].reason
      name: Stalled
      type: string
    - description: How it stands, in words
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
        description: A topic of a KafkaCluster in the same namespace. A topic that exists already is adopted; changes made to it by others are reverted.
        properties:
          spec:
            description: A topic of a Kafka cluster.
            properties:
              clusterRef:
                description: The KafkaCluster that the topic belongs to. Cannot change.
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
                - message: 'clusterRef cannot change: a topic does not move. Restore it, or create another KafkaTopic'
                  rule: self == oldSelf
              config:
                additionalProperties:
                  x-kubernetes-int-or-string: true
                description: 'Topic configs by Kafka''s names, for example `retention.ms: 3600000`. Whole numbers may be written as numbers, everything else is quoted. What is not here has the broker''s default, and is set back to it. A topic that exists already is adopted only when all configs that it has are here.'
                maxProperties: 100
                type: object
                x-kubernetes-validations:
                - message: 'a config is not a topic config that this version knows: correct or remove the name'
                  messageExpression: self.filter(k, !(k in ['cleanup.policy','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','delete.retention.ms','file.delete.delay.ms','flush.messages','flush.ms','follower.replication.throttled.replicas','index.interval.bytes','leader.replication.throttled.replicas','local.retention.bytes','local.retention.ms','max.compaction.lag.ms','max.message.bytes','message.timestamp.after.max.ms','message.timestamp.before.max.ms','message.timestamp.type','min.cleanable.dirty.ratio','min.compaction.lag.ms','min.insync.replicas','preallocate','retention.bytes','retention.ms','segment.bytes','segment.index.bytes','segment.jitter.ms','segment.ms','unclean.leader.election.enable']))[0] + (' is not a topic config that this version knows:' + ' correct or remove the name')
                  rule: self.all(k, k in ['cleanup.policy','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','delete.retention.ms','file.delete.delay.ms','flush.messages','flush.ms','follower.replication.throttled.replicas','index.interval.bytes','leader.replication.throttled.replicas','local.retention.bytes','local.retention.ms','max.compaction.lag.ms','max.message.bytes','message.timestamp.after.max.ms','message.timestamp.before.max.ms','message.timestamp.type','min.cleanable.dirty.ratio','min.compaction.lag.ms','min.insync.replicas','preallocate','retention.bytes','retention.ms','segment.bytes','segment.index.bytes','segment.jitter.ms','segment.ms','unclean.leader.election.enable'])
                - message: 'a config must keep its default: no other value is supported'
                  messageExpression: ([[['local.retention.bytes','-2'],['local.retention.ms','-2']].filter(p, p[0] in self && int(self[p[0]]) != int(p[1]))[0]].map(p, p[0] + (" must keep its default:" + " only '") + p[1] + "' is supported")[0])
                  rule: (![['local.retention.bytes','-2'],['local.retention.ms','-2']].exists(p, p[0] in self && int(self[p[0]]) != int(p[1])))
                - message: 'a config must keep its default: no other value is supported'
                  messageExpression: ([[['preallocate','false']].filter(p, p[0] in self && !(self[p[0]] in [p[1]]))[0]].map(p, p[0] + (" must keep its default:" + " only '") + p[1] + "' is supported")[0])
                  rule: (![['preallocate','false']].exists(p, p[0] in self && !(self[p[0]] in [p[1]])))
                - message: a config must be a whole number within its bounds
                  messageExpression: ([[['compression.zstd.level','-131072','22'],['index.interval.bytes','0','2147483647'],['max.message.bytes','0','2147483647'],['compression.lz4.level','1','17'],['min.insync.replicas','1','2147483647'],['segment.index.bytes','4','2147483647'],['segment.bytes','1048576','2147483647']].filter(p, p[0] in self && (int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2])))[0]].map(p, p[0] + ' must be a whole number from ' + p[1] + ' to ' + p[2])[0])
                  rule: (![['compression.zstd.level','-131072','22'],['index.interval.bytes','0','2147483647'],['max.message.bytes','0','2147483647'],['compression.lz4.level','1','17'],['min.insync.replicas','1','2147483647'],['segment.index.bytes','4','2147483647'],['segment.bytes','1048576','2147483647']].exists(p, p[0] in self && (int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))))
                - message: retention.bytes must be a whole number
                  rule: '!(''retention.bytes'' in self) || (int(self[''retention.bytes'']) == int(self[''retention.bytes'']))'
                - message: retention.ms must be a whole number, -1 or more
                  rule: '!(''retention.ms'' in self) || (int(self[''retention.ms'']) >= -1)'
                - message: a config must be a whole number, 0 or more
                  messageExpression: self.filter(k, !(!(k in ['delete.retention.ms','file.delete.delay.ms','flush.ms','message.timestamp.after.max.ms','message.timestamp.before.max.ms','min.compaction.lag.ms','segment.jitter.ms']) || (int(self[k]) >= 0)))[0] + (' must be a whole number, 0 or more')
                  rule: self.all(k, !(k in ['delete.retention.ms','file.delete.delay.ms','flush.ms','message.timestamp.after.max.ms','message.timestamp.before.max.ms','min.compaction.lag.ms','segment.jitter.ms']) || (int(self[k]) >= 0))
                - message: a config must be a whole number, 1 or more
                  messageExpression: self.filter(k, !(!(k in ['flush.messages','max.compaction.lag.ms','segment.ms']) || (int(self[k]) >= 1)))[0] + (' must be a whole number, 1 or more')
                  rule: self.all(k, !(k in ['flush.messages','max.compaction.lag.ms','segment.ms']) || (int(self[k]) >= 1))
                - message: compression.gzip.level must be a whole number from 1 to 9, or -1
                  rule: '!(''compression.gzip.level'' in self) || (int(self[''compression.gzip.level'']) == -1 || int(self[''compression.gzip.level'']) >= 1 && int(self[''compression.gzip.level'']) <= 9)'
                - message: min.cleanable.dirty.ratio must be a decimal number from 0 to 1, quoted
                  rule: '!(''min.cleanable.dirty.ratio'' in self) || (double(self[''min.cleanable.dirty.ratio'']) >= 0.0 && double(self[''min.cleanable.dirty.ratio'']) <= 1.0)'
                - message: unclean.leader.election.enable must be the word 'true' or 'false', quoted
                  rule: '!(''unclean.leader.election.enable'' in self) || (self[''unclean.leader.election.enable''] in [''true'', ''false''])'
                - message: 'message.timestamp.type must be one of: CreateTime | LogAppendTime'
                  rule: '!(''message.timestamp.type'' in self) || (self[''message.timestamp.type''] in [''CreateTime'',''LogAppendTime''])'
                - message: 'cleanup.policy must be one of: delete | compact | compact,delete | delete,compact'
                  rule: '!(''cleanup.policy'' in self) || (self[''cleanup.policy''] in [''delete'',''compact'',''compact,delete'',''delete,compact'',''compact, delete'',''delete, compact'',''''])'
                - message: 'compression.type must be one of: uncompressed | zstd | lz4 | snappy | gzip | producer'
                  rule: '!(''compression.type'' in self) || (self[''compression.type''] in [''uncompressed'',''zstd'',''lz4'',''snappy'',''gzip'',''producer''])'
              deletionPolicy:
                default: Retain
                description: 'What happens to the topic when this resource is deleted: `Retain` (default) leaves it and its records, `Delete` deletes them, unless another KafkaTopic names the same topic, or this one never looked after it (`status.topicId`).'
                enum:
                - Retain
                - Delete
                type: string
              partitions:
                description: 'Number of partitions. It can grow but not shrink: with a key, records go to other partitions than before. When left out, a new topic gets the broker''s `num.partitions`, and the number is not managed.'
                maximum: 100000.0
                minimum: 1.0
                type: integer
                x-kubernetes-validations:
                - message: 'partitions cannot decrease: Kafka cannot remove partitions. Restore the number, or create another topic'
                  rule: self >= oldSelf
              placement:
                description: Which brokers have the topic, by default any. Needs `partitions` and `replicas`. When it changes, replicas move, as fast as the cluster's `replicationThrottle` allows.
                properties:
                  pools:
                    description: Names of node pools of the KafkaCluster, by default all that have brokers.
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
                    description: 'Racks, by default all: values of `broker.rack`, which are the zones of the Kubernetes nodes unless the KafkaCluster says otherwise.'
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
                - message: 'placement names neither pools nor racks: name some, or leave placement out'
                  rule: has(self.pools) || has(self.racks)
              replicas:
                description: 'Replication factor: how many brokers hold each partition, in as many racks as there are. It can change later. When left out, a new topic gets the broker''s `default.replication.factor`, which is 3 where there are 3 brokers, and the number is not managed.'
                maximum: 1000.0
                minimum: 1.0
                type: integer
              topicName:
                description: The topic's name in Kafka, by default the resource's own name. Cannot change.
                maxLength: 249
                minLength: 1
                pattern: ^[a-zA-Z0-9._-]+$
                type: string
                x-kubernetes-validations:
                - message: '''.'' and ''..'' are not topic names: choose another'
                  rule: self != '.' && self != '..'
                - message: 'names that start with ''__'' are Kafka''s own topics: choose another'
                  rule: '!self.startsWith(''__'')'
            required:
            - clusterRef
            type: object
            x-kubernetes-validations:
            - message: 'min.insync.replicas is greater than replicas, nobody could produce: lower it, or raise replicas'
              rule: '!has(self.replicas) || !has(self.config) || !(''min.insync.replicas'' in self.config) || int(self.config[''min.insync.replicas'']) <= self.replicas'
            - message: 'placement needs a number of partitions and replicas to place: set partitions and replicas'
              rule: '!has(self.placement) || (has(self.partitions) && has(self.replicas))'
            - message: 'partitions cannot be taken back: restore the number'
              rule: '!has(oldSelf.partitions) || has(self.partitions)'
            - message: 'min.compaction.lag.ms is greater than max.compaction.lag.ms: lower it'
              rule: '!has(self.config) || !(''min.compaction.lag.ms'' in self.config) || !(''max.compaction.lag.ms'' in self.config) || int(self.config[''min.compaction.lag.ms'']) <= int(self.config[''max.compaction.lag.ms''])'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: What the operator knows about a topic.
            properties:
              conditions:
                default: []
                description: '`Ready`; `Reconciling` and `Stalled` while they are true.'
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
              observedGeneration:
                description: The generation of the spec that this status is about.
                format: int64
                type: integer
              partitions:
                description: Number of partitions that the topic has.
                format: int32
                type: integer
              replicas:
                description: Replication factor that the topic has.
                format: int32
                type: integer
              topicId:
                description: The topic's id in Kafka, from when this resource looks after it. It changes when the topic is deleted and made again.
                type: string
              topicName:
                description: The topic's name in Kafka.
                type: string
              underReplicated:
                description: Partitions with fewer replicas in sync than they have.
                format: int32
                type: integer
            type: object
        required:
        - spec
        title: KafkaTopic
        type: object
        x-kubernetes-validations:
        - message: 'the name is too long for a Kafka topic: set spec.topicName (249 characters at most)'
          rule: has(self.spec.topicName) || (size(self.metadata.name) <= 249 && self.metadata.name != '.')
        - message: 'topicName cannot change: Kafka cannot rename topics. Restore it, or create another KafkaTopic'
          rule: '(has(self.spec.topicName) ? self.spec.topicName : self.metadata.name) == (has(oldSelf.spec.topicName) ? oldSelf.spec.topicName : oldSelf.metadata.name)'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
{{- end }}
