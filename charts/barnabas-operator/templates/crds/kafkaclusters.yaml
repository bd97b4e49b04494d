{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  name: kafkaclusters.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaCluster
    plural: kafkaclusters
    shortNames:
    - kcl
    singular: kafkacluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether clients can use the cluster
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Ready brokers of all brokers
      jsonPath: .status.brokers
      name: Brokers
      type: string
    - description: Partitions with fewer replicas in sync than they have
      jsonPath: .status.partitions.underReplicated
      name: Under-Replicated
      type: integer
    - description: Partitions without a leader
      jsonPath: .status.partitions.offline
      name: Offline
      type: integer
    - description: What the operator is working on, empty when at rest
      jsonPath: .status.conditions[?(@.type=="Reconciling")].reason
      name: Doing
      type: string
    - description: Why the operator cannot go on, empty when it can
      jsonPath: .status.conditions[?(@.type=="Stalled")].reason
      name: Stalled
      type: string
    - description: Node id of the active controller
      jsonPath: .status.quorum.leaderId
      name: Controller
      priority: 1
      type: integer
    - description: bootstrap.servers of the first listener
      jsonPath: .status.listeners[0].bootstrapServers
      name: Bootstrap
      priority: 1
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
        description: 'A Kafka cluster: its brokers, listeners and configuration. The smallest useful one has one node pool with a storage size, and one listener.'
        properties:
          spec:
            description: A Kafka cluster, run by the Barnabas operator.
            properties:
              authentication:
                description: 'Not supported: set tls: true and authentication on the listener.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authentication is not supported here: set tls: true and authentication on the listener'
                  rule: 'false'
              authority:
                description: Secret with an authority of your own and its key, as cert-manager writes it (`tls.crt`, `tls.key`). It vouches for the certificates that the operator makes for listeners and KafkaUsers.
                maxLength: 253
                pattern: ^[-a-z0-9.]+$
                type: string
              authorization:
                description: 'Not supported: the acls of KafkaUsers apply on every listener with authentication.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorization is not supported here: the acls of KafkaUsers apply on every listener with authentication'
                  rule: 'false'
              config:
                additionalProperties:
                  x-kubernetes-int-or-string: true
                description: 'Broker configs by Kafka''s names, for example `log.retention.hours: 24`. Whole numbers may be written as numbers, everything else is quoted. What other fields decide (listeners, ids, directories) cannot be set here. `ssl.enabled.protocols` and `ssl.cipher.suites` apply to the listeners of this spec, not between nodes.'
                maxProperties: 100
                type: object
                x-kubernetes-validations:
                - message: 'a config is set by the operator from other fields: remove it here'
                  messageExpression: self.filter(k, !(!(['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.'].exists(m, k.startsWith(m)))))[0] + (' is set by the operator from other fields:' + ' remove it here')
                  rule: self.all(k, !(['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.'].exists(m, k.startsWith(m))))
                - message: 'a config is decided by the operator: grant access with the acls of a KafkaUser'
                  messageExpression: self.filter(k, !(!(['allow.everyone.if.no.acl.found','authorizer.','super.users'].exists(m, k.startsWith(m)))))[0] + (' is decided by the operator:' + ' grant access with the acls of a KafkaUser')
                  rule: self.all(k, !(['allow.everyone.if.no.acl.found','authorizer.','super.users'].exists(m, k.startsWith(m))))
                - message: 'a config would change which KafkaUser a certificate belongs to: set userName of a KafkaUser with type tls-external to the subject'
                  messageExpression: self.filter(k, !(!(['principal.','ssl.principal.'].exists(m, k.startsWith(m)))))[0] + (' would change which KafkaUser a certificate belongs to:' + ' set userName of a KafkaUser with type tls-external to the subject')
                  rule: self.all(k, !(['principal.','ssl.principal.'].exists(m, k.startsWith(m))))
                - message: 'a config is set by the operator for each listener: use authentication of the listener'
                  messageExpression: self.filter(k, !(!(['sasl.','ssl.client.auth'].exists(m, k.startsWith(m)))))[0] + (' is set by the operator for each listener:' + ' use authentication of the listener')
                  rule: self.all(k, !(['sasl.','ssl.client.auth'].exists(m, k.startsWith(m))))
                - message: 'a config is decided by the operator, which manages certificates: use certificate or authentication.authority of the listener'
                  messageExpression: self.filter(k, !(!(['ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust'].exists(m, k.startsWith(m)))))[0] + (' is decided by the operator, which manages certificates:' + ' use certificate or authentication.authority of the listener')
                  rule: self.all(k, !(['ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust'].exists(m, k.startsWith(m))))
                - message: 'a config has no effect: use ssl.enabled.protocols'
                  messageExpression: self.filter(k, !(!(['ssl.protocol'].exists(m, k.startsWith(m)))))[0] + (' has no effect:' + ' use ssl.enabled.protocols')
                  rule: self.all(k, !(['ssl.protocol'].exists(m, k.startsWith(m))))
                - message: 'a config is set by the operator: use replicationThrottle'
                  messageExpression: self.filter(k, !(!(['follower.replication.throttled.rate','leader.replication.throttled.rate'].exists(m, k.startsWith(m)))))[0] + (' is set by the operator:' + ' use replicationThrottle')
                  rule: self.all(k, !(['follower.replication.throttled.rate','leader.replication.throttled.rate'].exists(m, k.startsWith(m))))
                - message: 'a config belongs to a feature that a KafkaCluster does not offer: remove it'
                  messageExpression: self.filter(k, !(!(['alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','follower.fetch.last.tiered.','kafka.metrics.reporters','metric.reporters','password.','remote.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m)))))[0] + (' belongs to a feature that a KafkaCluster does not offer:' + ' remove it')
                  rule: self.all(k, !(['alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','follower.fetch.last.tiered.','kafka.metrics.reporters','metric.reporters','password.','remote.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m))))
                - message: 'a config is not a broker config that this version knows: correct or remove the name'
                  messageExpression: self.filter(k, !(['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.','allow.everyone.if.no.acl.found','authorizer.','super.users','principal.','ssl.principal.','sasl.','ssl.client.auth','ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust','ssl.protocol','follower.replication.throttled.rate','leader.replication.throttled.rate','alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','follower.fetch.last.tiered.','kafka.metrics.reporters','metric.reporters','password.','remote.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m)) || k in ['add.partitions.to.txn.retry.backoff.max.ms','add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','auto.create.topics.enable','auto.leader.rebalance.enable','background.threads','barnabas.telemetry.otlp.endpoint','broker.heartbeat.interval.ms','broker.session.timeout.ms','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','connection.failed.authentication.delay.ms','connections.max.idle.ms','connections.max.reauth.ms','controlled.shutdown.enable','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','controller.quota.window.num','controller.quota.window.size.seconds','controller.socket.timeout.ms','default.replication.factor','delete.records.purgatory.purge.interval.requests','delete.topic.enable','fetch.max.bytes','fetch.purgatory.purge.interval.requests','group.consumer.assignment.interval.ms','group.consumer.assignors','group.consumer.heartbeat.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.migration.policy','group.consumer.min.assignment.interval.ms','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.append.linger.ms','group.coordinator.background.threads','group.coordinator.cached.buffer.max.bytes','group.coordinator.rebalance.protocols','group.coordinator.threads','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.max.size','group.min.session.timeout.ms','group.share.assignment.interval.ms','group.share.assignors','group.share.delivery.count.limit','group.share.heartbeat.interval.ms','group.share.max.assignment.interval.ms','group.share.max.delivery.count.limit','group.share.max.heartbeat.interval.ms','group.share.max.partition.max.record.locks','group.share.max.record.lock.duration.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.max.size','group.share.min.assignment.interval.ms','group.share.min.delivery.count.limit','group.share.min.heartbeat.interval.ms','group.share.min.partition.max.record.locks','group.share.min.record.lock.duration.ms','group.share.min.session.timeout.ms','group.share.partition.max.record.locks','group.share.record.lock.duration.ms','group.share.session.timeout.ms','group.streams.assignment.interval.ms','group.streams.heartbeat.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.num.standby.replicas','group.streams.session.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','leader.imbalance.check.interval.seconds','log.cleaner.backoff.ms','log.cleaner.dedupe.buffer.size','log.cleaner.delete.retention.ms','log.cleaner.enable','log.cleaner.io.buffer.load.factor','log.cleaner.io.buffer.size','log.cleaner.io.max.bytes.per.second','log.cleaner.max.compaction.lag.ms','log.cleaner.min.cleanable.ratio','log.cleaner.min.compaction.lag.ms','log.cleaner.threads','log.cleanup.policy','log.flush.interval.messages','log.flush.interval.ms','log.flush.offset.checkpoint.interval.ms','log.flush.scheduler.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.index.size.max.bytes','log.local.retention.bytes','log.local.retention.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.message.timestamp.type','log.preallocate','log.retention.bytes','log.retention.check.interval.ms','log.retention.hours','log.retention.minutes','log.retention.ms','log.roll.hours','log.roll.jitter.hours','log.roll.jitter.ms','log.roll.ms','log.segment.bytes','log.segment.delete.delay.ms','max.connection.creation.rate','max.connections','max.connections.per.ip','max.connections.per.ip.overrides','max.incremental.fetch.session.cache.slots','max.request.partition.size.limit','message.max.bytes','metadata.log.max.record.bytes.between.snapshots','metadata.log.max.snapshot.interval.ms','metadata.log.segment.bytes','metadata.log.segment.ms','metadata.max.idle.interval.ms','metadata.max.retention.bytes','metadata.max.retention.ms','metrics.num.samples','metrics.recording.level','metrics.sample.window.ms','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.alter.log.dirs.threads','num.replica.fetchers','offset.metadata.max.bytes','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.check.interval.ms','offsets.retention.minutes','offsets.topic.compression.codec','offsets.topic.num.partitions','offsets.topic.replication.factor','offsets.topic.segment.bytes','producer.id.expiration.ms','producer.purgatory.purge.interval.requests','queued.max.request.bytes','queued.max.requests','quota.window.num','quota.window.size.seconds','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.min.bytes','replica.fetch.response.max.bytes','replica.fetch.wait.max.ms','replica.high.watermark.checkpoint.interval.ms','replica.lag.time.max.ms','replica.selector.class','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','replication.quota.window.num','replication.quota.window.size.seconds','request.timeout.ms','share.coordinator.append.linger.ms','share.coordinator.cached.buffer.max.bytes','share.coordinator.load.buffer.size','share.coordinator.snapshot.update.records.per.snapshot','share.coordinator.state.topic.compression.codec','share.coordinator.state.topic.min.isr','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.replication.factor','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','share.fetch.purgatory.purge.interval.requests','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms','socket.listen.backlog.size','socket.receive.buffer.bytes','socket.request.max.bytes','socket.send.buffer.bytes','ssl.cipher.suites','ssl.enabled.protocols','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.partition.verification.enable','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.replication.factor','transaction.state.log.segment.bytes','transaction.two.phase.commit.enable','transactional.id.expiration.ms','unclean.leader.election.enable']))[0] + (' is not a broker config that this version knows:' + ' correct or remove the name')
                  rule: self.all(k, ['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.','allow.everyone.if.no.acl.found','authorizer.','super.users','principal.','ssl.principal.','sasl.','ssl.client.auth','ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust','ssl.protocol','follower.replication.throttled.rate','leader.replication.throttled.rate','alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','follower.fetch.last.tiered.','kafka.metrics.reporters','metric.reporters','password.','remote.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m)) || k in ['add.partitions.to.txn.retry.backoff.max.ms','add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','auto.create.topics.enable','auto.leader.rebalance.enable','background.threads','barnabas.telemetry.otlp.endpoint','broker.heartbeat.interval.ms','broker.session.timeout.ms','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','connection.failed.authentication.delay.ms','connections.max.idle.ms','connections.max.reauth.ms','controlled.shutdown.enable','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','controller.quota.window.num','controller.quota.window.size.seconds','controller.socket.timeout.ms','default.replication.factor','delete.records.purgatory.purge.interval.requests','delete.topic.enable','fetch.max.bytes','fetch.purgatory.purge.interval.requests','group.consumer.assignment.interval.ms','group.consumer.assignors','group.consumer.heartbeat.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.migration.policy','group.consumer.min.assignment.interval.ms','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.append.linger.ms','group.coordinator.background.threads','group.coordinator.cached.buffer.max.bytes','group.coordinator.rebalance.protocols','group.coordinator.threads','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.max.size','group.min.session.timeout.ms','group.share.assignment.interval.ms','group.share.assignors','group.share.delivery.count.limit','group.share.heartbeat.interval.ms','group.share.max.assignment.interval.ms','group.share.max.delivery.count.limit','group.share.max.heartbeat.interval.ms','group.share.max.partition.max.record.locks','group.share.max.record.lock.duration.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.max.size','group.share.min.assignment.interval.ms','group.share.min.delivery.count.limit','group.share.min.heartbeat.interval.ms','group.share.min.partition.max.record.locks','group.share.min.record.lock.duration.ms','group.share.min.session.timeout.ms','group.share.partition.max.record.locks','group.share.record.lock.duration.ms','group.share.session.timeout.ms','group.streams.assignment.interval.ms','group.streams.heartbeat.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.num.standby.replicas','group.streams.session.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','leader.imbalance.check.interval.seconds','log.cleaner.backoff.ms','log.cleaner.dedupe.buffer.size','log.cleaner.delete.retention.ms','log.cleaner.enable','log.cleaner.io.buffer.load.factor','log.cleaner.io.buffer.size','log.cleaner.io.max.bytes.per.second','log.cleaner.max.compaction.lag.ms','log.cleaner.min.cleanable.ratio','log.cleaner.min.compaction.lag.ms','log.cleaner.threads','log.cleanup.policy','log.flush.interval.messages','log.flush.interval.ms','log.flush.offset.checkpoint.interval.ms','log.flush.scheduler.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.index.size.max.bytes','log.local.retention.bytes','log.local.retention.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.message.timestamp.type','log.preallocate','log.retention.bytes','log.retention.check.interval.ms','log.retention.hours','log.retention.minutes','log.retention.ms','log.roll.hours','log.roll.jitter.hours','log.roll.jitter.ms','log.roll.ms','log.segment.bytes','log.segment.delete.delay.ms','max.connection.creation.rate','max.connections','max.connections.per.ip','max.connections.per.ip.overrides','max.incremental.fetch.session.cache.slots','max.request.partition.size.limit','message.max.bytes','metadata.log.max.record.bytes.between.snapshots','metadata.log.max.snapshot.interval.ms','metadata.log.segment.bytes','metadata.log.segment.ms','metadata.max.idle.interval.ms','metadata.max.retention.bytes','metadata.max.retention.ms','metrics.num.samples','metrics.recording.level','metrics.sample.window.ms','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.alter.log.dirs.threads','num.replica.fetchers','offset.metadata.max.bytes','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.check.interval.ms','offsets.retention.minutes','offsets.topic.compression.codec','offsets.topic.num.partitions','offsets.topic.replication.factor','offsets.topic.segment.bytes','producer.id.expiration.ms','producer.purgatory.purge.interval.requests','queued.max.request.bytes','queued.max.requests','quota.window.num','quota.window.size.seconds','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.min.bytes','replica.fetch.response.max.bytes','replica.fetch.wait.max.ms','replica.high.watermark.checkpoint.interval.ms','replica.lag.time.max.ms','replica.selector.class','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','replication.quota.window.num','replication.quota.window.size.seconds','request.timeout.ms','share.coordinator.append.linger.ms','share.coordinator.cached.buffer.max.bytes','share.coordinator.load.buffer.size','share.coordinator.snapshot.update.records.per.snapshot','share.coordinator.state.topic.compression.codec','share.coordinator.state.topic.min.isr','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.replication.factor','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','share.fetch.purgatory.purge.interval.requests','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms','socket.listen.backlog.size','socket.receive.buffer.bytes','socket.request.max.bytes','socket.send.buffer.bytes','ssl.cipher.suites','ssl.enabled.protocols','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.partition.verification.enable','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.replication.factor','transaction.state.log.segment.bytes','transaction.two.phase.commit.enable','transactional.id.expiration.ms','unclean.leader.election.enable'])
                - message: 'a config must keep its default: no other value is supported'
                  messageExpression: ([[['log.local.retention.bytes','-2'],['log.local.retention.ms','-2']].filter(p, p[0] in self && int(self[p[0]]) != int(p[1]))[0]].map(p, p[0] + (" must keep its default:" + " only '") + p[1] + "' is supported")[0])
                  rule: (![['log.local.retention.bytes','-2'],['log.local.retention.ms','-2']].exists(p, p[0] in self && int(self[p[0]]) != int(p[1])))
                - message: 'a config must keep its default: no other value is supported'
                  messageExpression: ([[['group.share.assignors','simple'],['max.connections.per.ip.overrides','']].filter(p, p[0] in self && !(self[p[0]] in [p[1]]))[0]].map(p, p[0] + (" must keep its default:" + " only '") + p[1] + "' is supported")[0])
                  rule: (![['group.share.assignors','simple'],['max.connections.per.ip.overrides','']].exists(p, p[0] in self && !(self[p[0]] in [p[1]])))
                - message: a config must be a whole number within its bounds
                  messageExpression: ([[['compression.zstd.level','-131072','22'],['group.coordinator.append.linger.ms','-1','2147483647'],['share.coordinator.append.linger.ms','-1','2147483647'],['socket.receive.buffer.bytes','-1','2147483647'],['socket.send.buffer.bytes','-1','2147483647'],['share.coordinator.snapshot.update.records.per.snapshot','0','500'],['compression.lz4.level','1','17'],['group.share.max.size','1','1000'],['default.replication.factor','1','32767'],['offsets.topic.replication.factor','1','32767'],['share.coordinator.state.topic.min.isr','1','32767'],['share.coordinator.state.topic.replication.factor','1','32767'],['transaction.state.log.replication.factor','1','32767'],['group.share.min.delivery.count.limit','2','5'],['group.share.delivery.count.limit','2','10'],['log.index.size.max.bytes','4','2147483647'],['group.share.max.delivery.count.limit','5','25'],['group.share.min.partition.max.record.locks','100','2000'],['group.share.partition.max.record.locks','100','10000'],['group.share.min.record.lock.duration.ms','1000','30000'],['group.share.record.lock.duration.ms','1000','3600000'],['fetch.max.bytes','1024','2147483647'],['group.share.max.partition.max.record.locks','2000','10000'],['group.share.max.record.lock.duration.ms','30000','3600000'],['group.coordinator.cached.buffer.max.bytes','524288','2147483647'],['share.coordinator.cached.buffer.max.bytes','524288','2147483647'],['log.segment.bytes','1048576','2147483647'],['metadata.log.segment.bytes','8388608','2147483647']].filter(p, p[0] in self && (int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2])))[0]].map(p, p[0] + ' must be a whole number from ' + p[1] + ' to ' + p[2])[0])
                  rule: (![['compression.zstd.level','-131072','22'],['group.coordinator.append.linger.ms','-1','2147483647'],['share.coordinator.append.linger.ms','-1','2147483647'],['socket.receive.buffer.bytes','-1','2147483647'],['socket.send.buffer.bytes','-1','2147483647'],['share.coordinator.snapshot.update.records.per.snapshot','0','500'],['compression.lz4.level','1','17'],['group.share.max.size','1','1000'],['default.replication.factor','1','32767'],['offsets.topic.replication.factor','1','32767'],['share.coordinator.state.topic.min.isr','1','32767'],['share.coordinator.state.topic.replication.factor','1','32767'],['transaction.state.log.replication.factor','1','32767'],['group.share.min.delivery.count.limit','2','5'],['group.share.delivery.count.limit','2','10'],['log.index.size.max.bytes','4','2147483647'],['group.share.max.delivery.count.limit','5','25'],['group.share.min.partition.max.record.locks','100','2000'],['group.share.partition.max.record.locks','100','10000'],['group.share.min.record.lock.duration.ms','1000','30000'],['group.share.record.lock.duration.ms','1000','3600000'],['fetch.max.bytes','1024','2147483647'],['group.share.max.partition.max.record.locks','2000','10000'],['group.share.max.record.lock.duration.ms','30000','3600000'],['group.coordinator.cached.buffer.max.bytes','524288','2147483647'],['share.coordinator.cached.buffer.max.bytes','524288','2147483647'],['log.segment.bytes','1048576','2147483647'],['metadata.log.segment.bytes','8388608','2147483647']].exists(p, p[0] in self && (int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))))
                - message: a config must be a whole number
                  messageExpression: self.filter(k, !(!(k in ['connections.max.idle.ms','connections.max.reauth.ms','log.cleaner.dedupe.buffer.size','log.flush.interval.ms','log.flush.scheduler.interval.ms','log.retention.bytes','log.retention.ms','log.roll.jitter.ms','log.roll.ms','metadata.log.segment.ms','metadata.max.retention.bytes','metadata.max.retention.ms','queued.max.request.bytes','replica.lag.time.max.ms','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms']) || (int(self[k]) == int(self[k]))))[0] + (' must be a whole number')
                  rule: self.all(k, !(k in ['connections.max.idle.ms','connections.max.reauth.ms','log.cleaner.dedupe.buffer.size','log.flush.interval.ms','log.flush.scheduler.interval.ms','log.retention.bytes','log.retention.ms','log.roll.jitter.ms','log.roll.ms','metadata.log.segment.ms','metadata.max.retention.bytes','metadata.max.retention.ms','queued.max.request.bytes','replica.lag.time.max.ms','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms']) || (int(self[k]) == int(self[k])))
                - message: a config must be a whole number from -2147483648 to 2147483647
                  messageExpression: self.filter(k, !(!(k in ['controller.socket.timeout.ms','delete.records.purgatory.purge.interval.requests','fetch.purgatory.purge.interval.requests','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.min.session.timeout.ms','log.retention.hours','log.retention.minutes','num.replica.alter.log.dirs.threads','offset.metadata.max.bytes','offsets.topic.compression.codec','producer.purgatory.purge.interval.requests','replica.fetch.min.bytes','replica.fetch.wait.max.ms','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','request.timeout.ms','share.coordinator.state.topic.compression.codec','share.fetch.purgatory.purge.interval.requests']) || (int(self[k]) >= -2147483648 && int(self[k]) <= 2147483647)))[0] + (' must be a whole number from -2147483648 to 2147483647')
                  rule: self.all(k, !(k in ['controller.socket.timeout.ms','delete.records.purgatory.purge.interval.requests','fetch.purgatory.purge.interval.requests','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.min.session.timeout.ms','log.retention.hours','log.retention.minutes','num.replica.alter.log.dirs.threads','offset.metadata.max.bytes','offsets.topic.compression.codec','producer.purgatory.purge.interval.requests','replica.fetch.min.bytes','replica.fetch.wait.max.ms','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','request.timeout.ms','share.coordinator.state.topic.compression.codec','share.fetch.purgatory.purge.interval.requests']) || (int(self[k]) >= -2147483648 && int(self[k]) <= 2147483647))
                - message: a config must be a whole number from 0 to 2147483647
                  messageExpression: self.filter(k, !(!(k in ['add.partitions.to.txn.retry.backoff.max.ms','connection.failed.authentication.delay.ms','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','group.consumer.assignment.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.min.assignment.interval.ms','group.share.assignment.interval.ms','group.share.max.assignment.interval.ms','group.share.min.assignment.interval.ms','group.streams.assignment.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.num.standby.replicas','log.cleaner.io.buffer.size','log.cleaner.threads','log.flush.offset.checkpoint.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.roll.jitter.hours','max.connection.creation.rate','max.connections','max.connections.per.ip','max.incremental.fetch.session.cache.slots','message.max.bytes','metadata.max.idle.interval.ms','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.response.max.bytes']) || (int(self[k]) >= 0 && int(self[k]) <= 2147483647)))[0] + (' must be a whole number from 0 to 2147483647')
                  rule: self.all(k, !(k in ['add.partitions.to.txn.retry.backoff.max.ms','connection.failed.authentication.delay.ms','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','group.consumer.assignment.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.min.assignment.interval.ms','group.share.assignment.interval.ms','group.share.max.assignment.interval.ms','group.share.min.assignment.interval.ms','group.streams.assignment.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.num.standby.replicas','log.cleaner.io.buffer.size','log.cleaner.threads','log.flush.offset.checkpoint.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.roll.jitter.hours','max.connection.creation.rate','max.connections','max.connections.per.ip','max.incremental.fetch.session.cache.slots','message.max.bytes','metadata.max.idle.interval.ms','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.response.max.bytes']) || (int(self[k]) >= 0 && int(self[k]) <= 2147483647))
                - message: a config must be a whole number, 0 or more
                  messageExpression: self.filter(k, !(!(k in ['log.cleaner.backoff.ms','log.cleaner.delete.retention.ms','log.cleaner.min.compaction.lag.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.segment.delete.delay.ms','metadata.log.max.snapshot.interval.ms']) || (int(self[k]) >= 0)))[0] + (' must be a whole number, 0 or more')
                  rule: self.all(k, !(k in ['log.cleaner.backoff.ms','log.cleaner.delete.retention.ms','log.cleaner.min.compaction.lag.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.segment.delete.delay.ms','metadata.log.max.snapshot.interval.ms']) || (int(self[k]) >= 0))
                - message: a config must be a whole number from 1 to 2147483647
                  messageExpression: self.filter(k, !(!(k in ['add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','background.threads','broker.heartbeat.interval.ms','broker.session.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quota.window.num','controller.quota.window.size.seconds','group.consumer.heartbeat.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.background.threads','group.coordinator.threads','group.max.size','group.share.heartbeat.interval.ms','group.share.max.heartbeat.interval.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.min.heartbeat.interval.ms','group.share.min.session.timeout.ms','group.share.session.timeout.ms','group.streams.heartbeat.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.session.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','log.roll.hours','max.request.partition.size.limit','metrics.num.samples','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.fetchers','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.minutes','offsets.topic.num.partitions','offsets.topic.segment.bytes','producer.id.expiration.ms','queued.max.requests','quota.window.num','quota.window.size.seconds','replication.quota.window.num','replication.quota.window.size.seconds','share.coordinator.load.buffer.size','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','socket.listen.backlog.size','socket.request.max.bytes','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.segment.bytes','transactional.id.expiration.ms']) || (int(self[k]) >= 1 && int(self[k]) <= 2147483647)))[0] + (' must be a whole number from 1 to 2147483647')
                  rule: self.all(k, !(k in ['add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','background.threads','broker.heartbeat.interval.ms','broker.session.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quota.window.num','controller.quota.window.size.seconds','group.consumer.heartbeat.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.background.threads','group.coordinator.threads','group.max.size','group.share.heartbeat.interval.ms','group.share.max.heartbeat.interval.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.min.heartbeat.interval.ms','group.share.min.session.timeout.ms','group.share.session.timeout.ms','group.streams.heartbeat.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.session.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','log.roll.hours','max.request.partition.size.limit','metrics.num.samples','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.fetchers','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.minutes','offsets.topic.num.partitions','offsets.topic.segment.bytes','producer.id.expiration.ms','queued.max.requests','quota.window.num','quota.window.size.seconds','replication.quota.window.num','replication.quota.window.size.seconds','share.coordinator.load.buffer.size','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','socket.listen.backlog.size','socket.request.max.bytes','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.segment.bytes','transactional.id.expiration.ms']) || (int(self[k]) >= 1 && int(self[k]) <= 2147483647))
                - message: a config must be a whole number, 1 or more
                  messageExpression: self.filter(k, !(!(k in ['leader.imbalance.check.interval.seconds','log.cleaner.max.compaction.lag.ms','log.flush.interval.messages','log.retention.check.interval.ms','metadata.log.max.record.bytes.between.snapshots','metrics.sample.window.ms','offsets.retention.check.interval.ms','replica.high.watermark.checkpoint.interval.ms']) || (int(self[k]) >= 1)))[0] + (' must be a whole number, 1 or more')
                  rule: self.all(k, !(k in ['leader.imbalance.check.interval.seconds','log.cleaner.max.compaction.lag.ms','log.flush.interval.messages','log.retention.check.interval.ms','metadata.log.max.record.bytes.between.snapshots','metrics.sample.window.ms','offsets.retention.check.interval.ms','replica.high.watermark.checkpoint.interval.ms']) || (int(self[k]) >= 1))
                - message: compression.gzip.level must be a whole number from 1 to 9, or -1
                  rule: '!(''compression.gzip.level'' in self) || (int(self[''compression.gzip.level'']) == -1 || int(self[''compression.gzip.level'']) >= 1 && int(self[''compression.gzip.level'']) <= 9)'
                - message: a config must be a decimal number, quoted
                  messageExpression: self.filter(k, !(!(k in ['log.cleaner.io.buffer.load.factor','log.cleaner.io.max.bytes.per.second']) || (double(self[k]) == double(self[k]))))[0] + (' must be a decimal number, quoted')
                  rule: self.all(k, !(k in ['log.cleaner.io.buffer.load.factor','log.cleaner.io.max.bytes.per.second']) || (double(self[k]) == double(self[k])))
                - message: log.cleaner.min.cleanable.ratio must be a decimal number from 0 to 1, quoted
                  rule: '!(''log.cleaner.min.cleanable.ratio'' in self) || (double(self[''log.cleaner.min.cleanable.ratio'']) >= 0.0 && double(self[''log.cleaner.min.cleanable.ratio'']) <= 1.0)'
                - message: a config must be the word 'true' or 'false', quoted
                  messageExpression: self.filter(k, !(!(k in ['auto.create.topics.enable','auto.leader.rebalance.enable','controlled.shutdown.enable','delete.topic.enable','log.cleaner.enable','log.preallocate','transaction.partition.verification.enable','transaction.two.phase.commit.enable','unclean.leader.election.enable']) || (self[k] in ['true', 'false'])))[0] + (' must be the word \'true\' or \'false\', quoted')
                  rule: self.all(k, !(k in ['auto.create.topics.enable','auto.leader.rebalance.enable','controlled.shutdown.enable','delete.topic.enable','log.cleaner.enable','log.preallocate','transaction.partition.verification.enable','transaction.two.phase.commit.enable','unclean.leader.election.enable']) || (self[k] in ['true', 'false']))
                - message: 'log.message.timestamp.type must be one of: CreateTime | LogAppendTime'
                  rule: '!(''log.message.timestamp.type'' in self) || (self[''log.message.timestamp.type''] in [''CreateTime'',''LogAppendTime''])'
                - message: 'ssl.enabled.protocols must be one of: TLSv1.3 | TLSv1.2 | TLSv1.2,TLSv1.3 | TLSv1.3,TLSv1.2'
                  rule: '!(''ssl.enabled.protocols'' in self) || (self[''ssl.enabled.protocols''] in [''TLSv1.3'',''TLSv1.2'',''TLSv1.2,TLSv1.3'',''TLSv1.3,TLSv1.2'',''TLSv1.2, TLSv1.3'',''TLSv1.3, TLSv1.2''])'
                - message: 'group.consumer.migration.policy must be one of: bidirectional | upgrade | downgrade | disabled'
                  rule: '!(''group.consumer.migration.policy'' in self) || (self[''group.consumer.migration.policy''] in [''bidirectional'',''upgrade'',''downgrade'',''disabled''])'
                - message: 'group.coordinator.rebalance.protocols must be one of: classic | classic,consumer | consumer,classic | classic,consumer,share | classic,consumer,streams | classic,consumer,share,streams | classic,consumer,streams,share'
                  rule: '!(''group.coordinator.rebalance.protocols'' in self) || (self[''group.coordinator.rebalance.protocols''] in [''classic'',''classic,consumer'',''consumer,classic'',''classic,consumer,share'',''classic,consumer,streams'',''classic,consumer,share,streams'',''classic,consumer,streams,share''])'
                - message: 'log.cleanup.policy must be one of: delete | compact | compact,delete | delete,compact'
                  rule: '!(''log.cleanup.policy'' in self) || (self[''log.cleanup.policy''] in [''delete'',''compact'',''compact,delete'',''delete,compact'',''compact, delete'',''delete, compact'',''''])'
                - message: 'replica.selector.class must be one of: org.apache.kafka.common.replica.LeaderSelector | org.apache.kafka.common.replica.RackAwareReplicaSelector'
                  rule: '!(''replica.selector.class'' in self) || (self[''replica.selector.class''] in [''org.apache.kafka.common.replica.LeaderSelector'',''org.apache.kafka.common.replica.RackAwareReplicaSelector''])'
                - message: 'compression.type must be one of: uncompressed | zstd | lz4 | snappy | gzip | producer'
                  rule: '!(''compression.type'' in self) || (self[''compression.type''] in [''uncompressed'',''zstd'',''lz4'',''snappy'',''gzip'',''producer''])'
                - message: 'group.consumer.assignors must be one of: uniform,range | range,uniform | uniform | range'
                  rule: '!(''group.consumer.assignors'' in self) || (self[''group.consumer.assignors''] in [''uniform,range'',''range,uniform'',''uniform'',''range''])'
              defaultUserQuotas:
                description: Client quotas per user and broker for users that have none of their own, including ServiceAccounts without a KafkaUser. By default such users are unlimited.
                properties:
                  consumerByteRate:
                    description: Bytes per second that a user may consume.
                    format: int64
                    minimum: 1.0
                    type: integer
                  controllerMutationRate:
                    description: Partitions per second that a user may create or delete.
                    maximum: 1000000.0
                    minimum: 1.0
                    type: integer
                  producerByteRate:
                    description: Bytes per second that a user may produce.
                    format: int64
                    minimum: 1.0
                    type: integer
                  requestPercentage:
                    description: Broker thread time that a user's requests may take, in percent of one thread.
                    maximum: 1000000.0
                    minimum: 1.0
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: 'defaultUserQuotas has no known limit: set producerByteRate, consumerByteRate, requestPercentage or controllerMutationRate'
                  rule: has(self.producerByteRate) || has(self.consumerByteRate) || has(self.requestPercentage) || has(self.controllerMutationRate)
              image:
                description: Broker image, by default the one that the operator was installed with.
                maxLength: 512
                minLength: 1
                pattern: ^[^\s]+$
                type: string
              imagePullPolicy:
                description: When the kubelet pulls an image.
                enum:
                - Always
                - IfNotPresent
                - Never
                type: string
              imagePullSecrets:
                description: Secrets with the credentials of the image's registry.
                items:
                  properties:
                    name:
                      type: string
                  required:
                  - name
                  type: object
                type: array
              kafka:
                description: 'Not supported: convert Strimzi resources with barnabas import-strimzi.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'kafka is not supported here: convert Strimzi resources with barnabas import-strimzi'
                  rule: 'false'
              listeners:
                description: Where clients connect. Each listener is reachable at `<cluster>-bootstrap.<namespace>.svc:<port>`.
                items:
                  description: A port where clients connect. Without `tls` and `authentication` everybody who reaches it may do everything, and all can be read on the way.
                  properties:
                    auth:
                      description: 'Not supported: set tls: true and authentication on the listener.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'auth is not supported here: set tls: true and authentication on the listener'
                        rule: 'false'
                    authentication:
                      description: 'How clients say who they are, by default not at all. Needs `tls: true`. Each client is a KafkaUser then, and can do what its ACLs allow.'
                      properties:
                        authority:
                          description: With `tls`, Secret whose `ca.crt` vouches for clients, too.
                          maxLength: 253
                          pattern: ^[-a-z0-9.]+$
                          type: string
                        type:
                          description: '`scram-sha-512` or `scram-sha-256`: by a password. `tls`: by a certificate. `service-account`: by a token of Kubernetes.'
                          enum:
                          - scram-sha-512
                          - scram-sha-256
                          - tls
                          - service-account
                          type: string
                      required:
                      - type
                      type: object
                    authentification:
                      description: 'Not supported: set tls: true and authentication on the listener.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'authentification is not supported here: set tls: true and authentication on the listener'
                        rule: 'false'
                    authorization:
                      description: 'Not supported: the acls of KafkaUsers apply on every listener with authentication.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'authorization is not supported here: the acls of KafkaUsers apply on every listener with authentication'
                        rule: 'false'
                    certificate:
                      description: 'Secret with the certificate that brokers serve: `tls.crt` with its intermediates, `tls.key` and, unless the CA is public, `ca.crt`. By default the operator issues one.'
                      maxLength: 253
                      pattern: ^[-a-z0-9.]+$
                      type: string
                    configuration:
                      description: 'Not supported: use networkPolicy for loadBalancerSourceRanges, and certificate for brokerCertChainAndKey.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'configuration is not supported here: use networkPolicy for loadBalancerSourceRanges, and certificate for brokerCertChainAndKey'
                        rule: 'false'
                    gateway:
                      description: With `sni` the Gateway that is the router, as `namespace/name`. By default you make routes.
                      maxLength: 317
                      pattern: ^[-a-z0-9]+/[-a-z0-9.]+$
                      type: string
                    host:
                      description: 'With `nodePort` the address of the Kubernetes nodes, by default their own. With `sni` a domain: broker 0 is `broker-0.<host>:443`.'
                      maxLength: 200
                      type: string
                    ingressClass:
                      description: With `sni` the IngressClass of the router.
                      maxLength: 253
                      pattern: ^[-a-z0-9.]+$
                      type: string
                    loadBalancerSourceRanges:
                      description: 'Not supported: list namespaces and IP ranges in networkPolicy of the listener.'
                      items:
                        type: string
                      type: array
                      x-kubernetes-validations:
                      - message: 'loadBalancerSourceRanges is not supported here: list namespaces and IP ranges in networkPolicy of the listener'
                        rule: size(self) == 0
                    name:
                      description: Name of the listener, unique in the cluster; upper-cased it is Kafka's listener name.
                      maxLength: 15
                      minLength: 1
                      type: string
                    networkPolicies:
                      description: 'Not supported: list namespaces and IP ranges in networkPolicy of the listener.'
                      items:
                        type: string
                      type: array
                      x-kubernetes-validations:
                      - message: 'networkPolicies is not supported here: list namespaces and IP ranges in networkPolicy of the listener'
                        rule: size(self) == 0
                    networkPolicy:
                      description: Namespaces and IP ranges that may connect, such as `shop` and `10.0.0.0/8`, by default all.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                    networkPolicyPeers:
                      description: 'Not supported: list namespaces and IP ranges in networkPolicy of the listener.'
                      items:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      type: array
                      x-kubernetes-validations:
                      - message: 'networkPolicyPeers is not supported here: list namespaces and IP ranges in networkPolicy of the listener'
                        rule: size(self) == 0
                    port:
                      description: TCP port, unique in the cluster, above 1023.
                      maximum: 65535.0
                      minimum: 1024.0
                      type: integer
                    sasl:
                      description: 'Not supported: set tls: true and authentication on the listener.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'sasl is not supported here: set tls: true and authentication on the listener'
                        rule: 'false'
                    ssl:
                      description: 'Not supported: set tls: true on the listener.'
                      type: boolean
                      x-kubernetes-validations:
                      - message: 'ssl is not supported here: set tls: true on the listener'
                        rule: self == false
                    tls:
                      description: Whether connections are encrypted, by default not. The certificate of the brokers is signed by an authority of the cluster, which each KafkaUser's Secret has as `ca.crt`.
                      type: boolean
                    type:
                      description: 'From where clients connect. `internal` (default): from inside of Kubernetes. `nodePort`, `loadBalancer`: from outside, each broker has its own. `sni`: through a router that goes by the names in TLS handshakes.'
                      enum:
                      - internal
                      - nodePort
                      - loadBalancer
                      - sni
                      type: string
                  required:
                  - name
                  - port
                  type: object
                  x-kubernetes-validations:
                  - message: names of listeners have lower-case letters, digits and single '-', and start with a letter
                    rule: self.name.matches('^[a-z](-?[a-z0-9])*$')
                  - message: 'host is a name or an IPv4 address in lower case: remove scheme and port'
                    rule: '!has(self.host) || self.host.matches(''^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'')'
                  - message: 'networkPolicy has names of namespaces and IP ranges: write an address as 10.0.0.1/32'
                    rule: '!has(self.networkPolicy) || self.networkPolicy.all(p, p.matches(''^([a-z0-9]([-a-z0-9]*[a-z0-9])?|[0-9a-f.:]+/[0-9]+)$''))'
                  - message: 'controller, http and replication name the broker''s own ports: choose another name'
                    rule: '!(self.name in [''controller'', ''http'', ''replication''])'
                  - message: 'ports 8080, 9090 and 9091 are the broker''s own (HTTP, controller, replication): choose another, such as 9092'
                    rule: '!(self.port in [8080, 9090, 9091])'
                  - message: 'authentication needs tls: true: without it, others on the way could go on in the name of a client'
                    rule: '!has(self.authentication) || (has(self.tls) && self.tls)'
                  - message: 'from outside of Kubernetes anybody could do everything: add tls: true and authentication'
                    rule: '!has(self.type) || self.type == ''internal'' || has(self.authentication)'
                  - message: 'type sni needs a host, nodePort may have one, and no other type: correct host'
                    rule: 'has(self.host) ? has(self.type) && self.type in [''nodePort'', ''sni''] : !has(self.type) || self.type != ''sni'''
                  - message: 'gateway and ingressClass are for type sni: remove them, or correct the type'
                    rule: '!has(self.gateway) && !has(self.ingressClass) || has(self.type) && self.type == ''sni'''
                  - message: 'certificate needs tls: true'
                    rule: '!has(self.certificate) || (has(self.tls) && self.tls)'
                  - message: 'authority is for type: tls'
                    rule: '!has(self.authentication) || !has(self.authentication.authority) || self.authentication.type == ''tls'''
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: 'two listeners have the same port: give each its own'
                  rule: self.all(a, self.exists_one(b, b.port == a.port))
                - message: 'a listener keeps its name and port, since clients would lose it while the brokers are restarted: add another listener, move the clients, then remove this one'
                  rule: self.all(n, !oldSelf.exists(o, (o.name == n.name) != (o.port == n.port)))
                - message: 'a listener keeps its tls and authentication, since clients would lose it: add another listener, move the clients, then remove this one'
                  rule: 'self.all(n, !oldSelf.exists(o, o.name == n.name && ((has(o.tls) && o.tls) != (has(n.tls) && n.tls) || (has(o.authentication) ? o.authentication.type : '''') != (has(n.authentication) ? n.authentication.type : ''''))))'
              networkPolicy:
                description: Who decides which connections reach the brokers. With Managed, the default, the operator's NetworkPolicy lets all connect to the listeners whom these do not exclude, and only the cluster and the operator to other ports. Unmanaged is for platforms with their own policies, and for service meshes that carry all connections to one port.
                enum:
                - Managed
                - Unmanaged
                type: string
              networkPolicyPeers:
                description: 'Not supported: list namespaces and IP ranges in networkPolicy of the listener.'
                items:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
                x-kubernetes-validations:
                - message: 'networkPolicyPeers is not supported here: list namespaces and IP ranges in networkPolicy of the listener'
                  rule: size(self) == 0
              nodePools:
                description: Groups of nodes that share roles, storage, resources and scheduling. Of all nodes, 1, 3 or 5 are controllers; controllers and brokers can be added and removed.
                items:
                  description: A group of nodes that share roles, storage, resources and scheduling.
                  properties:
                    firstNodeId:
                      default: 0
                      description: Node id of the pool's first node; the others follow. It is also the ordinal of its pod.
                      maximum: 1000000.0
                      minimum: 0.0
                      type: integer
                    name:
                      description: Name of the pool, unique in the cluster and part of its pods' names.
                      maxLength: 30
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    rack:
                      description: 'Rack of every node of the pool: Kafka''s `broker.rack`. By default each has the rack of the Kubernetes node that it runs on, see `spec.rack`.'
                      maxLength: 63
                      minLength: 1
                      pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                      type: string
                    replicas:
                      default: 1
                      description: Number of nodes. When it is lowered, the nodes with the highest ids go, once they hold no replicas and vote no more.
                      maximum: 1000.0
                      minimum: 1.0
                      type: integer
                    resources:
                      description: CPU and memory of each node's container.
                      properties:
                        limits:
                          description: What the container may not exceed.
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
                          description: What the scheduler sets aside.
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
                    roles:
                      default:
                      - controller
                      - broker
                      description: 'What the pool''s nodes are: `broker`, `controller`, or both (default).'
                      items:
                        description: What a node does.
                        enum:
                        - broker
                        - controller
                        type: string
                      maxItems: 2
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    storage:
                      description: The disk of each node.
                      properties:
                        class:
                          description: StorageClass, by default the cluster's default class. It can change while a node of the pool has no disk yet, and counts for those.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        deleteClaim:
                          default: false
                          description: Whether deleting the KafkaCluster also deletes its disks. By default they are kept, and a cluster made again with the same names finds its data.
                          type: boolean
                        size:
                          description: 'Size of the disk, for example 20Gi. It can grow, if the storage class allows it. Disks that exist never shrink: the status says which are larger.'
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: 'a broker needs a disk of 64Mi or more: write it like 20Gi or 500M, without a B'
                            rule: type(self) in [int] && self >= 67108864 || type(self) in [string] && quantity(self).compareTo(quantity('64Mi')) >= 0
                      required:
                      - size
                      type: object
                    template:
                      description: Labels, annotations and scheduling of the pods.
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
                        metadata:
                          description: Labels and annotations to add to the pods.
                          properties:
                            annotations:
                              additionalProperties:
                                maxLength: 4096
                                type: string
                              description: Annotations to add.
                              maxProperties: 32
                              type: object
                              x-kubernetes-validations:
                              - message: 'keys under app.kubernetes.io/, statefulset.kubernetes.io/ and kafka.barnabas.dev/ are the operator''s: choose another prefix'
                                rule: self.all(k, !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/') && !k.startsWith('statefulset.kubernetes.io/'))
                            labels:
                              additionalProperties:
                                maxLength: 63
                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                type: string
                              description: Labels to add.
                              maxProperties: 32
                              type: object
                              x-kubernetes-validations:
                              - message: 'keys under app.kubernetes.io/, statefulset.kubernetes.io/ and kafka.barnabas.dev/ are the operator''s: choose another prefix'
                                rule: self.all(k, !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/') && !k.startsWith('statefulset.kubernetes.io/'))
                          type: object
                        nodeSelector:
                          additionalProperties:
                            type: string
                          description: Labels that a node must have.
                          type: object
                        priorityClassName:
                          description: PriorityClass of the pods.
                          maxLength: 253
                          minLength: 1
                          type: string
                        terminationGracePeriodSeconds:
                          description: Seconds that a broker gets to shut down cleanly, by default 120.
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
                          description: Spread over the topology; see `kubectl explain pod.spec.topologySpreadConstraints`. By default pods spread over zones and nodes where they can.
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
                      type: object
                  required:
                  - name
                  - storage
                  type: object
                  x-kubernetes-validations:
                  - message: 'a rack cannot be taken away from brokers that have one: restore it'
                    rule: has(self.rack) == has(oldSelf.rack) || !has(oldSelf.rack)
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: 'a cluster has 1, 3 or 5 controllers: correct the replicas of the pools that have the role, and put further brokers into a pool with roles: [broker]'
                  rule: 'self.map(p, ''controller'' in p.roles ? p.replicas : 0).sum() in [1, 3, 5]'
                - message: 'a cluster needs brokers: give a node pool the role broker'
                  rule: self.exists(p, 'broker' in p.roles)
                - message: 'two node pools have the same node ids, which run from firstNodeId: give each pool a range of its own, for example firstNodeId: 100'
                  rule: self.all(a, self.all(b, a.name == b.name || a.firstNodeId + a.replicas <= b.firstNodeId || b.firstNodeId + b.replicas <= a.firstNodeId))
              quotas:
                description: 'Not supported: use defaultUserQuotas, or quotas of a KafkaUser.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'quotas is not supported here: use defaultUserQuotas, or quotas of a KafkaUser'
                  rule: 'false'
              rack:
                description: Where the racks of brokers come from, by default the zones of the nodes that they run on.
                properties:
                  topologyKey:
                    default: topology.kubernetes.io/zone
                    description: Label of Kubernetes nodes whose value is the rack of the brokers on the node, and over whose values the pods spread. A `rack` of a node pool goes first.
                    maxLength: 317
                    minLength: 1
                    pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                    type: string
                type: object
              replicationThrottle:
                description: Bytes per second that each broker receives at most, and sends at most, of replicas that move because a KafkaTopic says so (`leader.replication.throttled.rate` and `follower.replication.throttled.rate`). By default there is no limit.
                format: int64
                minimum: 1024.0
                type: integer
              tls:
                description: 'Not supported: set tls: true on the listener.'
                type: boolean
                x-kubernetes-validations:
                - message: 'tls is not supported here: set tls: true on the listener'
                  rule: self == false
            required:
            - listeners
            - nodePools
            type: object
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: What the operator knows about a cluster.
            properties:
              brokers:
                description: Brokers that serve, of all brokers, such as `1/1`.
                type: string
              certificateExpires:
                description: When the certificate of the nodes ends, if there is one. The operator replaces it four months before.
                type: string
              clusterId:
                description: Id of the cluster, chosen once when it is created.
                type: string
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
              defaultUserQuotas:
                description: The quotas that apply to users without their own.
                properties:
                  effective:
                    description: Each quota with its value or `unlimited`; absent until the brokers have reported them.
                    type: string
                  managed:
                    default: false
                    description: Whether they come from `spec.defaultUserQuotas`. The operator leaves other defaults alone.
                    type: boolean
                type: object
              image:
                description: Image that the brokers are to run.
                type: string
              listeners:
                description: Where clients connect, one entry for each listener.
                items:
                  description: Where clients connect to a listener.
                  properties:
                    bootstrapServers:
                      description: What clients set as `bootstrap.servers`.
                      type: string
                    certificateExpires:
                      description: 'When the certificate ends that somebody else made and the brokers show here: that of the listener, or of the `authority`. Absent while all are the operator''s. Whoever made it replaces it.'
                      type: string
                    name:
                      description: Name of the listener in the spec.
                      type: string
                    openTo:
                      description: 'Who may connect: `everybody`, who may then do everything, or KafkaUsers with this kind of authentication, and who else can log in.'
                      type: string
                    reachableFrom:
                      description: The namespaces and IP ranges that the operator's NetworkPolicy admits, or `anywhere`.
                      type: string
                    tls:
                      description: Whether connections are encrypted.
                      type: boolean
                  required:
                  - bootstrapServers
                  - name
                  type: object
                type: array
              nodePools:
                description: How each node pool stands.
                items:
                  description: How a node pool stands.
                  properties:
                    diskSize:
                      description: 'Largest `storage.size` that the spec has asked for while there were disks of that size: they cannot shrink.'
                      type: string
                    disks:
                      description: Nodes that have a disk. While none has, the pool can be removed, and everything about it can be corrected.
                      format: int32
                      type: integer
                    labelSelector:
                      description: Label selector of the pool's pods, as text.
                      type: string
                    name:
                      description: Name of the pool in the spec.
                      maxLength: 30
                      type: string
                    nodeIds:
                      description: Ids of the pool's nodes.
                      items:
                        format: int32
                        type: integer
                      type: array
                    readyReplicas:
                      description: Nodes that serve.
                      format: int32
                      type: integer
                    replicas:
                      description: Nodes that there are.
                      format: int32
                      type: integer
                    updatedReplicas:
                      description: Nodes that run the current spec.
                      format: int32
                      type: integer
                  required:
                  - labelSelector
                  - name
                  - nodeIds
                  - readyReplicas
                  - replicas
                  - updatedReplicas
                  type: object
                maxItems: 16
                type: array
              nodes:
                description: How each node stands, by id.
                items:
                  description: How a node stands.
                  properties:
                    id:
                      description: Node id.
                      format: int32
                      type: integer
                    partitionsLeft:
                      description: While it is drained, how many partitions still have a replica on it.
                      format: int32
                      type: integer
                    pod:
                      description: Name of its pod.
                      type: string
                    rack:
                      description: Its rack; absent while it is not known, and when there is none.
                      type: string
                    restart:
                      description: Why it has to be restarted, if it has.
                      type: string
                    state:
                      description: What it does at the moment.
                      enum:
                      - Running
                      - CatchingUp
                      - Fenced
                      - Starting
                      - Stopping
                      - Failed
                      - Missing
                      type: string
                  required:
                  - id
                  - pod
                  - state
                  type: object
                type: array
              observedGeneration:
                description: The generation of the spec that this status is about.
                format: int64
                type: integer
              partitions:
                description: How the partitions stand; absent while the brokers cannot be asked.
                properties:
                  offline:
                    description: Partitions without a leader.
                    format: int32
                    type: integer
                  total:
                    description: All partitions, those of Kafka's own topics included.
                    format: int32
                    type: integer
                  underMinIsr:
                    description: 'Partitions with fewer replicas in sync than `min.insync.replicas`: nobody can produce to them with `acks=all`.'
                    format: int32
                    type: integer
                  underReplicated:
                    description: Partitions with fewer replicas in sync than they have.
                    format: int32
                    type: integer
                required:
                - offline
                - total
                - underMinIsr
                - underReplicated
                type: object
              quorum:
                description: How the controllers stand; without `leaderId` while none is active or can be asked.
                properties:
                  lagging:
                    description: Node ids of voters whose copy of the metadata is behind.
                    items:
                      format: int32
                      type: integer
                    type: array
                  leaderId:
                    description: Node id of the active controller.
                    format: int32
                    type: integer
                  voters:
                    description: Node ids of the voters, as they were known last.
                    items:
                      format: int32
                      type: integer
                    type: array
                required:
                - voters
                type: object
              quorumFormed:
                default: false
                description: Whether the quorum of controllers was made. From then on a controller with an empty disk joins the others instead of voting about metadata that it does not have.
                type: boolean
            type: object
        required:
        - spec
        title: KafkaCluster
        type: object
        x-kubernetes-validations:
        - message: 'the name becomes part of Service names: use at most 40 lower-case letters, digits and ''-'', starting with a letter'
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 40
        - message: 'the cluster''s name and a pool''s name become a pod''s name: together they may have 51 characters, shorten one'
          rule: self.spec.nodePools.all(p, size(self.metadata.name) + size(p.name) <= 51)
        - message: 'a node pool cannot be removed or renamed: its brokers hold data. Restore the pool''s name, or delete the cluster'
          rule: oldSelf.spec.nodePools.all(o, self.spec.nodePools.exists(n, n.name == o.name) || !(!has(oldSelf.status) || !has(oldSelf.status.nodePools) || oldSelf.status.nodePools.exists(s, s.name == o.name && (!has(s.disks) || s.disks > 0)) || ('controller' in o.roles && (!has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed))))
        - message: 'roles cannot change: restore them, or make another pool'
          rule: oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, n.name != o.name || (o.roles.all(r, r in n.roles) && n.roles.all(r, r in o.roles))) || !(!has(oldSelf.status) || !has(oldSelf.status.nodePools) || oldSelf.status.nodePools.exists(s, s.name == o.name && (!has(s.disks) || s.disks > 0)) || ('controller' in o.roles && (!has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed))))
        - message: 'firstNodeId cannot change: brokers keep their ids. Restore it'
          rule: oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, n.name != o.name || o.firstNodeId == n.firstNodeId) || !(!has(oldSelf.status) || !has(oldSelf.status.nodePools) || oldSelf.status.nodePools.exists(s, s.name == o.name && (!has(s.disks) || s.disks > 0)) || ('controller' in o.roles && (!has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed))))
        - message: 'the storage class of existing disks cannot change: restore it'
          rule: oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, n.name != o.name || (has(o.storage.class) == has(n.storage.class) && (!has(o.storage.class) || o.storage.class == n.storage.class))) || (has(oldSelf.status) && has(oldSelf.status.nodePools) && oldSelf.status.nodePools.exists(s, s.name == o.name && has(s.disks) && s.disks < size(s.nodeIds))))
        - message: 'with networkPolicy: Unmanaged nothing would keep others from the listeners: remove it, or the networkPolicy of the listeners'
          rule: '!has(self.spec.networkPolicy) || self.spec.networkPolicy == ''Managed'' || self.spec.listeners.all(l, !has(l.networkPolicy))'
        - message: 'authority is for listeners with tls: true: add one, or remove authority'
          rule: '!has(self.spec.authority) || self.spec.listeners.exists(l, has(l.tls) && l.tls)'
    served: true
    storage: true
    subresources:
      status: {}
{{- end }}
