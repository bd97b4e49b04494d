{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: kafkaclusterlinks.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaClusterLink
    plural: kafkaclusterlinks
    shortNames:
    - kli
    singular: kafkaclusterlink
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the link is in the requested state
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Name of the KafkaCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: State of the link in the brokers
      jsonPath: .status.state
      name: State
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
        description: KafkaClusterLink copies topics and group offsets from another Kafka cluster, at the same offsets. The copies are read-only until the link is promoted or failed over. The KafkaCluster must be in the same namespace.
        properties:
          spec:
            description: The desired state of a cluster link.
            properties:
              approvals:
                description: Config changes of the source that may be copied although they keep less data, as `TOPIC:KEY=VALUE`. `*` in the topic matches any characters. `TOPIC:compaction=verified` accepts a first copy that reports `CompactionMissed`. `GROUP:position=lost` accepts a promotion after which a group may miss unread records.
                items:
                  maxLength: 400
                  minLength: 1
                  pattern: ^[a-zA-Z0-9._*-]+:[a-z.]+=.*$
                  type: string
                maxItems: 1000
                type: array
              clusterRef:
                description: The KafkaCluster to copy into. It must be in this namespace. Immutable.
                properties:
                  name:
                    description: Name of the KafkaCluster.
                    maxLength: 40
                    minLength: 1
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'clusterRef cannot change: restore it. If this link was never Ready, delete it and apply it again'
                      rule: self == oldSelf
                  namespace:
                    description: 'Not supported: create the link in the KafkaCluster''s namespace.'
                    maxLength: 63
                    type: string
                    x-kubernetes-validations:
                    - message: 'a link must be in its KafkaCluster''s namespace: remove this field'
                      rule: 'false'
                required:
                - name
                type: object
              excludeGroups:
                description: The groups to leave out, even if they match `groups`.
                items:
                  maxLength: 255
                  minLength: 1
                  pattern: ^[^\x00-\x1f]+$
                  type: string
                maxItems: 1000
                type: array
              excludeTopics:
                description: The topics to leave out, even if they match `topics`.
                items:
                  maxLength: 249
                  minLength: 1
                  pattern: ^[a-zA-Z0-9._*-]+$
                  type: string
                maxItems: 1000
                type: array
              followLogStart:
                description: The topics whose copies delete the records that the source has deleted, such as `*-repartition` for Kafka Streams. Other copies only apply their own retention.
                items:
                  maxLength: 249
                  minLength: 1
                  pattern: ^[a-zA-Z0-9._*-]+$
                  type: string
                maxItems: 1000
                type: array
              groups:
                default:
                - '*'
                description: The groups whose offsets in the link's topics are copied. `*` matches any characters. Those that read these topics must be empty for a promotion.
                items:
                  maxLength: 255
                  minLength: 1
                  pattern: ^[^\x00-\x1f]+$
                  type: string
                maxItems: 1000
                type: array
              quietPeriodSeconds:
                description: How long the source's end offsets must be unchanged before a promotion. Defaults to 10.
                maximum: 3600.0
                minimum: 1.0
                type: integer
              replicationFactor:
                description: The replication factor of new copies. Defaults to the brokers' `default.replication.factor`.
                maximum: 1000.0
                minimum: 1.0
                type: integer
              source:
                description: The cluster to copy from. It is only read.
                properties:
                  allowPlaintext:
                    description: Allows `oauth` or the authentication type `plain` without `tls`, which exposes the token or password.
                    type: boolean
                  authentication:
                    description: A password or a client certificate. By default, the connection is not authenticated.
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
                  oauth:
                    description: SASL/OAUTHBEARER with the client credentials grant, instead of `authentication`.
                    properties:
                      ca:
                        description: The PEM certificates of the token endpoint's CAs. Defaults to the public CAs.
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
                      clientId:
                        description: The client ID.
                        maxLength: 255
                        minLength: 1
                        type: string
                      clientSecretKey:
                        description: The key with the client secret. Defaults to `clientSecret`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      scope:
                        description: The space-separated scopes to request.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      secretName:
                        description: Name of the Secret with the client secret, in this namespace.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      tokenUrl:
                        description: The HTTPS URL of the token endpoint.
                        maxLength: 2048
                        pattern: ^https://[!-~]+$
                        type: string
                    required:
                    - clientId
                    - secretName
                    - tokenUrl
                    type: object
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
                - message: 'the password or token would be sent unencrypted: set source.tls, or source.allowPlaintext: true'
                  rule: '!(has(self.oauth) || has(self.authentication) && self.authentication.type == ''plain'') || has(self.tls) || (has(self.allowPlaintext) && self.allowPlaintext)'
                - message: 'oauth and authentication exclude each other: remove one'
                  rule: '!has(self.oauth) || !has(self.authentication)'
              state:
                default: Mirroring
                description: The requested state. `Promoted` makes the copies writable once the source is idle and fully copied; until then, `Mirroring` cancels it. `FailedOver` does so at once, without the source, and can lose records. After either, edits have no effect.
                enum:
                - Mirroring
                - Paused
                - Promoted
                - FailedOver
                type: string
              throttleBytesPerSecond:
                description: The maximum rate at which each broker copies. Unlimited by default.
                format: int64
                minimum: 1024.0
                type: integer
              topicConfig:
                additionalProperties:
                  x-kubernetes-int-or-string: true
                description: Topic configs for all copies, which take precedence over the source's. All values except integers must be quoted.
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
              topics:
                description: The topics to copy. `*` matches any characters. Internal topics are never copied, and `_schemas` only if it is the sole entry.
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
            - clusterRef
            - source
            - topics
            type: object
            x-kubernetes-preserve-unknown-fields: true
            x-kubernetes-validations:
            - message: 'has an unknown field: use only approvals, clusterRef, excludeGroups, excludeTopics, followLogStart, groups, quietPeriodSeconds, replicationFactor, source, state, throttleBytesPerSecond, topicConfig, topics'
              rule: 'size(dyn(self)) <= 3 + (has(dyn(self).approvals) ? 1 : 0) + (has(dyn(self).excludeGroups) ? 1 : 0) + (has(dyn(self).excludeTopics) ? 1 : 0) + (has(dyn(self).followLogStart) ? 1 : 0) + (has(dyn(self).groups) ? 1 : 0) + (has(dyn(self).quietPeriodSeconds) ? 1 : 0) + (has(dyn(self).replicationFactor) ? 1 : 0) + (has(dyn(self).state) ? 1 : 0) + (has(dyn(self).throttleBytesPerSecond) ? 1 : 0) + (has(dyn(self).topicConfig) ? 1 : 0)'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the link. Numbers and messages can be a minute old; `barnabas link describe` shows current ones, for each partition.
            properties:
              blockers:
                description: What a promotion waits for, or would wait for. Up to five entries of each reason.
                items:
                  description: A problem or a warning of a link, or a blocker of its promotion.
                  properties:
                    message:
                      description: The cause and the next step.
                      type: string
                    reason:
                      description: A machine-readable reason in CamelCase.
                      type: string
                    subject:
                      description: The topic or group, unless the whole link is affected.
                      type: string
                  required:
                  - message
                  - reason
                  type: object
                type: array
              conditions:
                default: []
                description: The link's conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning` only while true.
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
              cutover:
                description: Present once a promotion or failover can no longer be cancelled.
                properties:
                  lastOffsetSyncTime:
                    description: The last recorded time at which group offsets were read from the source and copied.
                    format: date-time
                    type: string
                  lastSyncTime:
                    description: The last recorded time at which the copy had all of the source's records.
                    format: date-time
                    type: string
                  lateRecords:
                    description: The records that were written to the source after the cut-over. They are not copied.
                    format: int64
                    type: integer
                  missingRecords:
                    description: The records that the source was known to have and the copy lacks. After a failover, more can be missing.
                    format: int64
                    type: integer
                  time:
                    description: When the link stopped copying.
                    format: date-time
                    type: string
                required:
                - lateRecords
                - time
                type: object
              groups:
                description: The number of groups whose offsets are copied.
                format: int32
                type: integer
              lag:
                description: How far the copy is behind the source. Absent while unknown.
                properties:
                  records:
                    description: The sum over all partitions, in offsets.
                    format: int64
                    type: integer
                  seconds:
                    description: The maximum over all partitions.
                    format: int64
                    type: integer
                type: object
              observedGeneration:
                description: The `metadata.generation` that this status reflects.
                format: int64
                type: integer
              partitions:
                description: The number of partitions of those topics.
                format: int32
                type: integer
              problems:
                description: Up to five problems of each reason.
                items:
                  description: A problem or a warning of a link, or a blocker of its promotion.
                  properties:
                    message:
                      description: The cause and the next step.
                      type: string
                    reason:
                      description: A machine-readable reason in CamelCase.
                      type: string
                    subject:
                      description: The topic or group, unless the whole link is affected.
                      type: string
                  required:
                  - message
                  - reason
                  type: object
                type: array
              sourceClusterId:
                description: The cluster ID of the source.
                type: string
              state:
                description: '`Mirroring`, `Paused`, `Promoting`, `Promoted`, `FailingOver` or `FailedOver`.'
                type: string
              stateAtRestore:
                description: 'Present while a restore from a backup keeps the link paused: the `spec.state` at that time. The spec applies again once `spec.state` differs.'
                type: string
              topics:
                description: The number of linked topics.
                format: int32
                type: integer
              warnings:
                description: What a cut-over leaves behind, such as groups that read the link's topics and are not selected. Up to five entries of each reason.
                items:
                  description: A problem or a warning of a link, or a blocker of its promotion.
                  properties:
                    message:
                      description: The cause and the next step.
                      type: string
                    reason:
                      description: A machine-readable reason in CamelCase.
                      type: string
                    subject:
                      description: The topic or group, unless the whole link is affected.
                      type: string
                  required:
                  - message
                  - reason
                  type: object
                type: array
            type: object
        required:
        - spec
        title: KafkaClusterLink
        type: object
        x-kubernetes-validations:
        - message: 'the name is too long for a link: use at most 63 characters'
          rule: size(self.metadata.name) <= 63
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
{{- end }}
