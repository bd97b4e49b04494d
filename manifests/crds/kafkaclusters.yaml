apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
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
    - description: Ready brokers out of all brokers
      jsonPath: .status.brokers
      name: Brokers
      type: string
    - description: Partitions with out-of-sync replicas
      jsonPath: .status.partitions.underReplicated
      name: Under-Replicated
      type: integer
    - description: Partitions without a leader
      jsonPath: .status.partitions.offline
      name: Offline
      type: integer
    - description: Reason of the Reconciling condition, empty when idle
      jsonPath: .status.conditions[?(@.type=="Reconciling")].reason
      name: Doing
      type: string
    - description: Reason why reconciliation is stalled, if it is
      jsonPath: .status.conditions[?(@.type=="Stalled")].reason
      name: Stalled
      type: string
    - description: Node ID of the active controller
      jsonPath: .status.quorum.leaderId
      name: Controller
      priority: 1
      type: integer
    - description: Age of the last complete backup
      jsonPath: .status.tieredStorage.lastBackup.time
      name: Last-Backup
      priority: 1
      type: date
    - description: bootstrap.servers of the first listener
      jsonPath: .status.listeners[0].bootstrapServers
      name: Bootstrap
      priority: 1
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
        description: 'KafkaCluster describes a Kafka cluster: its nodes, listeners and configuration. A minimal cluster has one listener and one node pool with a storage size.'
        properties:
          spec:
            description: The desired state of a Kafka cluster.
            properties:
              Authorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'Authorization is not supported here: use authorization'
                  rule: 'false'
              Config:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'Config is not supported here: use config'
                  rule: 'false'
              adoption:
                description: The progress of `barnabas adopt strimzi`. While it is set, the operator manages no topics, users or Services, and changes nothing that Apache Kafka could not read.
                properties:
                  confirmed:
                    description: Set by `--confirm`. Only then can `adoption` be removed.
                    type: boolean
                  foreignNodes:
                    default: []
                    description: The nodes that Strimzi runs. The operator neither starts nor stops them, nor the nodes of the same pool with lower IDs.
                    items:
                      format: int32
                      type: integer
                    maxItems: 1000
                    type: array
                  next:
                    description: The node to be replaced next. The `Reconciling` condition has the reason `NodeMayStop` while that is safe.
                    format: int32
                    type: integer
                type: object
              anonymousAccess:
                description: 'What the clients of a listener without `authentication` may do once another listener has it. Defaults to `Limited`. Ignored with `layout: Strimzi`. A change restarts the nodes.'
                enum:
                - Limited
                - Full
                type: string
              athorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'athorization is not supported here: use authorization'
                  rule: 'false'
              atuhorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'atuhorization is not supported here: use authorization'
                  rule: 'false'
              auhorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'auhorization is not supported here: use authorization'
                  rule: 'false'
              auhtorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'auhtorization is not supported here: use authorization'
                  rule: 'false'
              authentication:
                description: 'Not supported: set tls: true and authentication on the listener.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authentication is not supported here: set tls: true and authentication on the listener'
                  rule: 'false'
              authoirzation:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authoirzation is not supported here: use authorization'
                  rule: 'false'
              authoization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authoization is not supported here: use authorization'
                  rule: 'false'
              authoriation:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authoriation is not supported here: use authorization'
                  rule: 'false'
              authoriaztion:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authoriaztion is not supported here: use authorization'
                  rule: 'false'
              authorisation:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorisation is not supported here: use authorization'
                  rule: 'false'
              authority:
                description: 'Deprecated: use `caSecretName`. If both are set, they must be equal.'
                maxLength: 253
                pattern: ^[-a-z0-9.]+$
                type: string
              authorizaion:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizaion is not supported here: use authorization'
                  rule: 'false'
              authorizaiton:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizaiton is not supported here: use authorization'
                  rule: 'false'
              authorizatin:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizatin is not supported here: use authorization'
                  rule: 'false'
              authorizatino:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizatino is not supported here: use authorization'
                  rule: 'false'
              authorizatio:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizatio is not supported here: use authorization'
                  rule: 'false'
              authorization:
                description: 'With `layout: Strimzi`, decides on all listeners whether ACLs apply, and to whom. Unauthenticated clients have only the ACLs of `ANONYMOUS`. A change restarts the nodes.'
                properties:
                  superUsers:
                    description: The users that ACLs do not apply to, such as `admin`, `CN=admin` and `ANONYMOUS`.
                    items:
                      maxLength: 512
                      minLength: 1
                      pattern: ^[^;\x00-\x1f]+$
                      type: string
                    maxItems: 256
                    type: array
                  type:
                    default: simple
                    description: Whether ACLs apply.
                    enum:
                    - simple
                    - none
                    type: string
                type: object
              authorizations:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizations is not supported here: use authorization'
                  rule: 'false'
              authorizatoin:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizatoin is not supported here: use authorization'
                  rule: 'false'
              authorizaton:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorizaton is not supported here: use authorization'
                  rule: 'false'
              authoriztaion:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authoriztaion is not supported here: use authorization'
                  rule: 'false'
              authoriztion:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authoriztion is not supported here: use authorization'
                  rule: 'false'
              authorzation:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorzation is not supported here: use authorization'
                  rule: 'false'
              authorziation:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authorziation is not supported here: use authorization'
                  rule: 'false'
              authrization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authrization is not supported here: use authorization'
                  rule: 'false'
              authroization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'authroization is not supported here: use authorization'
                  rule: 'false'
              autohrization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'autohrization is not supported here: use authorization'
                  rule: 'false'
              autorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'autorization is not supported here: use authorization'
                  rule: 'false'
              balancing:
                description: How the operator balances replicas and leaders across brokers.
                properties:
                  mode:
                    description: '`Propose` (default) reports the moves that would balance the cluster, `Auto` also runs them, and `Off` does neither. Drains, scale-down and KafkaTopic changes move replicas in any mode.'
                    enum:
                    - 'Off'
                    - Propose
                    - Auto
                    - false
                    x-kubernetes-preserve-unknown-fields: true
                type: object
              brokerConfig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'brokerConfig is not supported here: use config'
                  rule: 'false'
              caSecretName:
                description: 'Name of a Secret in this namespace with your CA certificate and key (`tls.crt` and `tls.key`, as cert-manager writes them). Certificates that the operator issues for listeners and KafkaUsers chain to this CA. Requires a listener with `tls: true`.'
                maxLength: 253
                pattern: ^[-a-z0-9.]+$
                type: string
              certificates:
                description: The lifetimes of the certificates that the operator issues.
                properties:
                  caValidityDays:
                    description: The lifetime of CAs that are created from now on. Defaults to 1825.
                    maximum: 7300.0
                    minimum: 180.0
                    type: integer
                  validityDays:
                    description: The lifetime of node and KafkaUser certificates, which are renewed after two thirds of it. Defaults to 365.
                    maximum: 3650.0
                    minimum: 7.0
                    type: integer
                type: object
              clusterId:
                description: The ID of a cluster to recover from volumes whose PVCs were recreated. Each node needs its PVC beforehand. By default, the ID is read from retained PVCs, or generated.
                pattern: ^[A-Za-z0-9_-]{22}$
                type: string
              cnfig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'cnfig is not supported here: use config'
                  rule: 'false'
              cnofig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'cnofig is not supported here: use config'
                  rule: 'false'
              cofig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'cofig is not supported here: use config'
                  rule: 'false'
              cofnig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'cofnig is not supported here: use config'
                  rule: 'false'
              conf:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'conf is not supported here: use config'
                  rule: 'false'
              confg:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'confg is not supported here: use config'
                  rule: 'false'
              confgi:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'confgi is not supported here: use config'
                  rule: 'false'
              confi:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'confi is not supported here: use config'
                  rule: 'false'
              config:
                additionalProperties:
                  x-kubernetes-int-or-string: true
                description: 'Kafka broker configs, for example `log.retention.hours: 24`. All values except integers must be quoted. Configs that the operator manages (listeners, IDs, directories) are rejected. `ssl.enabled.protocols` and `ssl.cipher.suites` apply to `listeners`, not to traffic between nodes. Configs with the update mode `cluster-wide` change without a restart.'
                maxProperties: 100
                type: object
                x-kubernetes-validations:
                - message: 'a config is set by the operator from other fields: remove it here'
                  messageExpression: self.filter(k, !(!(['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.listener.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.'].exists(m, k.startsWith(m)))))[0] + (' is set by the operator from other fields:' + ' remove it here')
                  rule: self.all(k, !(['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.listener.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.'].exists(m, k.startsWith(m))))
                - message: 'a config is managed by the operator: grant access with the acls of a KafkaUser'
                  messageExpression: self.filter(k, !(!(['allow.everyone.if.no.acl.found','authorizer.','super.users'].exists(m, k.startsWith(m)))))[0] + (' is managed by the operator:' + ' grant access with the acls of a KafkaUser')
                  rule: self.all(k, !(['allow.everyone.if.no.acl.found','authorizer.','super.users'].exists(m, k.startsWith(m))))
                - message: 'a config would change which KafkaUser a certificate belongs to: set userName of a KafkaUser with type tls-external to the subject'
                  messageExpression: self.filter(k, !(!(['principal.','ssl.principal.'].exists(m, k.startsWith(m)))))[0] + (' would change which KafkaUser a certificate belongs to:' + ' set userName of a KafkaUser with type tls-external to the subject')
                  rule: self.all(k, !(['principal.','ssl.principal.'].exists(m, k.startsWith(m))))
                - message: 'a config is set by the operator for each listener: use authentication of the listener'
                  messageExpression: self.filter(k, !(!(['sasl.','ssl.client.auth'].exists(m, k.startsWith(m)))))[0] + (' is set by the operator for each listener:' + ' use authentication of the listener')
                  rule: self.all(k, !(['sasl.','ssl.client.auth'].exists(m, k.startsWith(m))))
                - message: 'a config is managed by the operator: use certificate or authentication.clientCaSecretName of the listener'
                  messageExpression: self.filter(k, !(!(['barnabas.ssl.','ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust'].exists(m, k.startsWith(m)))))[0] + (' is managed by the operator:' + ' use certificate or authentication.clientCaSecretName of the listener')
                  rule: self.all(k, !(['barnabas.ssl.','ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust'].exists(m, k.startsWith(m))))
                - message: 'a config is set by the operator: use console, schemaRegistry or restProxy'
                  messageExpression: self.filter(k, !(!(['console.','rest.proxy.listener','schema.registry.listener','schema.registry.takeover'].exists(m, k.startsWith(m)))))[0] + (' is set by the operator:' + ' use console, schemaRegistry or restProxy')
                  rule: self.all(k, !(['console.','rest.proxy.listener','schema.registry.listener','schema.registry.takeover'].exists(m, k.startsWith(m))))
                - message: 'a config is not needed: name the bucket in tieredStorage'
                  messageExpression: self.filter(k, !(!(['remote.log.metadata.','remote.log.storage.','rlmm.config.','rsm.config.'].exists(m, k.startsWith(m)))))[0] + (' is not needed:' + ' name the bucket in tieredStorage')
                  rule: self.all(k, !(['remote.log.metadata.','remote.log.storage.','rlmm.config.','rsm.config.'].exists(m, k.startsWith(m))))
                - message: 'a config no longer exists: remove it, and see metadataVersion'
                  messageExpression: self.filter(k, !(!(['inter.broker.protocol.','log.message.format.'].exists(m, k.startsWith(m)))))[0] + (' no longer exists:' + ' remove it, and see metadataVersion')
                  rule: self.all(k, !(['inter.broker.protocol.','log.message.format.'].exists(m, k.startsWith(m))))
                - message: 'a config is a topic config: set it in a KafkaTopic, or see the config reference for its default'
                  messageExpression: self.filter(k, !(!(['cleanup.policy','max.message.bytes','retention.','segment.'].exists(m, k.startsWith(m)))))[0] + (' is a topic config:' + ' set it in a KafkaTopic, or see the config reference for its default')
                  rule: self.all(k, !(['cleanup.policy','max.message.bytes','retention.','segment.'].exists(m, k.startsWith(m))))
                - message: 'a config has no effect: use ssl.enabled.protocols'
                  messageExpression: self.filter(k, !(!(['ssl.protocol'].exists(m, k.startsWith(m)))))[0] + (' has no effect:' + ' use ssl.enabled.protocols')
                  rule: self.all(k, !(['ssl.protocol'].exists(m, k.startsWith(m))))
                - message: 'a config is set by the operator: use replicationThrottle'
                  messageExpression: self.filter(k, !(!(['follower.replication.throttled.rate','leader.replication.throttled.rate'].exists(m, k.startsWith(m)))))[0] + (' is set by the operator:' + ' use replicationThrottle')
                  rule: self.all(k, !(['follower.replication.throttled.rate','leader.replication.throttled.rate'].exists(m, k.startsWith(m))))
                - message: 'a config belongs to a feature that KafkaCluster does not support: remove it'
                  messageExpression: self.filter(k, !(!(['alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','kafka.metrics.reporters','metric.reporters','password.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m)))))[0] + (' belongs to a feature that KafkaCluster does not support:' + ' remove it')
                  rule: self.all(k, !(['alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','kafka.metrics.reporters','metric.reporters','password.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m))))
                - message: 'a config is not a broker config supported by this version: correct or remove the name'
                  messageExpression: self.filter(k, !(['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.listener.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.','allow.everyone.if.no.acl.found','authorizer.','super.users','principal.','ssl.principal.','sasl.','ssl.client.auth','barnabas.ssl.','ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust','console.','rest.proxy.listener','schema.registry.listener','schema.registry.takeover','remote.log.metadata.','remote.log.storage.','rlmm.config.','rsm.config.','inter.broker.protocol.','log.message.format.','cleanup.policy','max.message.bytes','retention.','segment.','ssl.protocol','follower.replication.throttled.rate','leader.replication.throttled.rate','alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','kafka.metrics.reporters','metric.reporters','password.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m)) || k in ['add.partitions.to.txn.retry.backoff.max.ms','add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','auto.create.topics.enable','auto.leader.rebalance.enable','background.threads','barnabas.backup.position.topics','barnabas.bucket.checksum.enable','barnabas.bucket.kms.key.id','barnabas.bucket.orphan.grace.ms','barnabas.bucket.request.timeout.ms','barnabas.client.failover.enable','barnabas.log.durable.acks','barnabas.replica.fetch.interval.ms','barnabas.restore.deleted.topics','barnabas.restore.lost.objects','barnabas.restore.min.retention.ms','barnabas.telemetry.otlp.endpoint','broker.heartbeat.interval.ms','broker.session.timeout.ms','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','connection.failed.authentication.delay.ms','connections.max.idle.ms','connections.max.reauth.ms','controlled.shutdown.enable','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','controller.quota.window.num','controller.quota.window.size.seconds','controller.socket.timeout.ms','default.replication.factor','delete.records.purgatory.purge.interval.requests','delete.topic.enable','errors.deadletterqueue.auto.create.topics.enable','errors.deadletterqueue.topic.name.prefix','fetch.max.bytes','fetch.purgatory.purge.interval.requests','follower.fetch.last.tiered.offset.enable','group.consumer.assignment.interval.ms','group.consumer.assignors','group.consumer.heartbeat.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.migration.policy','group.consumer.min.assignment.interval.ms','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.append.linger.ms','group.coordinator.background.threads','group.coordinator.cached.buffer.max.bytes','group.coordinator.rebalance.protocols','group.coordinator.threads','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.max.size','group.min.session.timeout.ms','group.share.assignment.interval.ms','group.share.assignors','group.share.delivery.count.limit','group.share.heartbeat.interval.ms','group.share.max.assignment.interval.ms','group.share.max.delivery.count.limit','group.share.max.heartbeat.interval.ms','group.share.max.partition.max.record.locks','group.share.max.record.lock.duration.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.max.size','group.share.min.assignment.interval.ms','group.share.min.delivery.count.limit','group.share.min.heartbeat.interval.ms','group.share.min.partition.max.record.locks','group.share.min.record.lock.duration.ms','group.share.min.session.timeout.ms','group.share.partition.max.record.locks','group.share.record.lock.duration.ms','group.share.session.timeout.ms','group.streams.assignment.interval.ms','group.streams.assignors','group.streams.heartbeat.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.num.standby.replicas','group.streams.rack.aware.assignment.tags','group.streams.session.timeout.ms','group.streams.topology.description.plugin.class','http.api.allowed.hosts','http.api.idle.timeout.ms','http.api.max.buffered.bytes','http.api.max.connections','http.api.max.request.bytes','http.api.transfer.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','leader.imbalance.check.interval.seconds','log.cleaner.backoff.ms','log.cleaner.dedupe.buffer.size','log.cleaner.delete.retention.ms','log.cleaner.enable','log.cleaner.io.buffer.load.factor','log.cleaner.io.buffer.size','log.cleaner.io.max.bytes.per.second','log.cleaner.max.compaction.lag.ms','log.cleaner.min.cleanable.ratio','log.cleaner.min.compaction.lag.ms','log.cleaner.threads','log.cleanup.policy','log.flush.interval.messages','log.flush.interval.ms','log.flush.offset.checkpoint.interval.ms','log.flush.scheduler.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.index.size.max.bytes','log.local.retention.bytes','log.local.retention.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.message.timestamp.type','log.preallocate','log.remote.copy.lag.bytes','log.remote.copy.lag.ms','log.retention.bytes','log.retention.check.interval.ms','log.retention.hours','log.retention.minutes','log.retention.ms','log.roll.hours','log.roll.jitter.hours','log.roll.jitter.ms','log.roll.ms','log.segment.bytes','log.segment.delete.delay.ms','max.connection.creation.rate','max.connections','max.connections.per.ip','max.connections.per.ip.overrides','max.decompressed.message.bytes','max.incremental.fetch.session.cache.slots','max.request.partition.size.limit','message.max.bytes','metadata.log.max.record.bytes.between.snapshots','metadata.log.max.snapshot.interval.ms','metadata.log.segment.bytes','metadata.log.segment.ms','metadata.max.idle.interval.ms','metadata.max.retention.bytes','metadata.max.retention.ms','metrics.num.samples','metrics.recording.level','metrics.sample.window.ms','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.alter.log.dirs.threads','num.replica.fetchers','offset.metadata.max.bytes','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.check.interval.ms','offsets.retention.minutes','offsets.topic.compression.codec','offsets.topic.num.partitions','offsets.topic.replication.factor','offsets.topic.segment.bytes','producer.id.expiration.ms','producer.purgatory.purge.interval.requests','queued.max.request.bytes','queued.max.requests','quota.window.num','quota.window.size.seconds','remote.fetch.max.wait.ms','remote.list.offsets.request.timeout.ms','remote.log.index.file.cache.total.size.bytes','remote.log.manager.copier.thread.pool.size','remote.log.manager.copy.max.bytes.per.second','remote.log.manager.copy.quota.window.num','remote.log.manager.copy.quota.window.size.seconds','remote.log.manager.expiration.thread.pool.size','remote.log.manager.fetch.max.bytes.per.second','remote.log.manager.fetch.quota.window.num','remote.log.manager.fetch.quota.window.size.seconds','remote.log.manager.follower.thread.pool.size','remote.log.manager.task.interval.ms','remote.log.manager.thread.pool.size','remote.log.reader.max.pending.tasks','remote.log.reader.threads','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.min.bytes','replica.fetch.response.max.bytes','replica.fetch.wait.max.ms','replica.high.watermark.checkpoint.interval.ms','replica.lag.time.max.ms','replica.selector.class','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','replication.quota.window.num','replication.quota.window.size.seconds','request.timeout.ms','rest.proxy.consumer.instance.timeout.ms','rest.proxy.consumer.instances.max','rest.proxy.consumer.instances.per.user.max','schema.registry.max.bytes','share.coordinator.append.linger.ms','share.coordinator.cached.buffer.max.bytes','share.coordinator.load.buffer.size','share.coordinator.snapshot.update.records.per.snapshot','share.coordinator.state.topic.compression.codec','share.coordinator.state.topic.min.isr','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.replication.factor','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','share.fetch.purgatory.purge.interval.requests','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms','socket.listen.backlog.size','socket.receive.buffer.bytes','socket.request.max.bytes','socket.send.buffer.bytes','ssl.cipher.suites','ssl.enabled.protocols','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.partition.verification.enable','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.replication.factor','transaction.state.log.segment.bytes','transaction.two.phase.commit.enable','transactional.id.expiration.ms','unclean.leader.election.enable']))[0] + (' is not a broker config supported by this version:' + ' correct or remove the name')
                  rule: self.all(k, ['advertised.','broker.id','broker.rack','controller.listener.names','controller.quorum.auto.join','controller.quorum.bootstrap.servers','controller.quorum.voters','cordoned.log.dirs','early.start.listeners','inter.broker.listener.','listener','log.dir','metadata.log.dir','node.id','process.roles','security.inter.broker.protocol','zookeeper.','allow.everyone.if.no.acl.found','authorizer.','super.users','principal.','ssl.principal.','sasl.','ssl.client.auth','barnabas.ssl.','ssl.allow.','ssl.endpoint.','ssl.key','ssl.trust','console.','rest.proxy.listener','schema.registry.listener','schema.registry.takeover','remote.log.metadata.','remote.log.storage.','rlmm.config.','rsm.config.','inter.broker.protocol.','log.message.format.','cleanup.policy','max.message.bytes','retention.','segment.','ssl.protocol','follower.replication.throttled.rate','leader.replication.throttled.rate','alter.config.policy.','client.quota.callback.','config.providers','create.topic.policy.','delegation.token.','kafka.metrics.reporters','metric.reporters','password.','replica.alter.log.dirs.','security.providers','ssl.engine.','ssl.provider','ssl.secure.'].exists(m, k.startsWith(m)) || k in ['add.partitions.to.txn.retry.backoff.max.ms','add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','auto.create.topics.enable','auto.leader.rebalance.enable','background.threads','barnabas.backup.position.topics','barnabas.bucket.checksum.enable','barnabas.bucket.kms.key.id','barnabas.bucket.orphan.grace.ms','barnabas.bucket.request.timeout.ms','barnabas.client.failover.enable','barnabas.log.durable.acks','barnabas.replica.fetch.interval.ms','barnabas.restore.deleted.topics','barnabas.restore.lost.objects','barnabas.restore.min.retention.ms','barnabas.telemetry.otlp.endpoint','broker.heartbeat.interval.ms','broker.session.timeout.ms','compression.gzip.level','compression.lz4.level','compression.type','compression.zstd.level','connection.failed.authentication.delay.ms','connections.max.idle.ms','connections.max.reauth.ms','controlled.shutdown.enable','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','controller.quota.window.num','controller.quota.window.size.seconds','controller.socket.timeout.ms','default.replication.factor','delete.records.purgatory.purge.interval.requests','delete.topic.enable','errors.deadletterqueue.auto.create.topics.enable','errors.deadletterqueue.topic.name.prefix','fetch.max.bytes','fetch.purgatory.purge.interval.requests','follower.fetch.last.tiered.offset.enable','group.consumer.assignment.interval.ms','group.consumer.assignors','group.consumer.heartbeat.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.migration.policy','group.consumer.min.assignment.interval.ms','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.append.linger.ms','group.coordinator.background.threads','group.coordinator.cached.buffer.max.bytes','group.coordinator.rebalance.protocols','group.coordinator.threads','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.max.size','group.min.session.timeout.ms','group.share.assignment.interval.ms','group.share.assignors','group.share.delivery.count.limit','group.share.heartbeat.interval.ms','group.share.max.assignment.interval.ms','group.share.max.delivery.count.limit','group.share.max.heartbeat.interval.ms','group.share.max.partition.max.record.locks','group.share.max.record.lock.duration.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.max.size','group.share.min.assignment.interval.ms','group.share.min.delivery.count.limit','group.share.min.heartbeat.interval.ms','group.share.min.partition.max.record.locks','group.share.min.record.lock.duration.ms','group.share.min.session.timeout.ms','group.share.partition.max.record.locks','group.share.record.lock.duration.ms','group.share.session.timeout.ms','group.streams.assignment.interval.ms','group.streams.assignors','group.streams.heartbeat.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.num.standby.replicas','group.streams.rack.aware.assignment.tags','group.streams.session.timeout.ms','group.streams.topology.description.plugin.class','http.api.allowed.hosts','http.api.idle.timeout.ms','http.api.max.buffered.bytes','http.api.max.connections','http.api.max.request.bytes','http.api.transfer.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','leader.imbalance.check.interval.seconds','log.cleaner.backoff.ms','log.cleaner.dedupe.buffer.size','log.cleaner.delete.retention.ms','log.cleaner.enable','log.cleaner.io.buffer.load.factor','log.cleaner.io.buffer.size','log.cleaner.io.max.bytes.per.second','log.cleaner.max.compaction.lag.ms','log.cleaner.min.cleanable.ratio','log.cleaner.min.compaction.lag.ms','log.cleaner.threads','log.cleanup.policy','log.flush.interval.messages','log.flush.interval.ms','log.flush.offset.checkpoint.interval.ms','log.flush.scheduler.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.index.size.max.bytes','log.local.retention.bytes','log.local.retention.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.message.timestamp.type','log.preallocate','log.remote.copy.lag.bytes','log.remote.copy.lag.ms','log.retention.bytes','log.retention.check.interval.ms','log.retention.hours','log.retention.minutes','log.retention.ms','log.roll.hours','log.roll.jitter.hours','log.roll.jitter.ms','log.roll.ms','log.segment.bytes','log.segment.delete.delay.ms','max.connection.creation.rate','max.connections','max.connections.per.ip','max.connections.per.ip.overrides','max.decompressed.message.bytes','max.incremental.fetch.session.cache.slots','max.request.partition.size.limit','message.max.bytes','metadata.log.max.record.bytes.between.snapshots','metadata.log.max.snapshot.interval.ms','metadata.log.segment.bytes','metadata.log.segment.ms','metadata.max.idle.interval.ms','metadata.max.retention.bytes','metadata.max.retention.ms','metrics.num.samples','metrics.recording.level','metrics.sample.window.ms','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.alter.log.dirs.threads','num.replica.fetchers','offset.metadata.max.bytes','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.check.interval.ms','offsets.retention.minutes','offsets.topic.compression.codec','offsets.topic.num.partitions','offsets.topic.replication.factor','offsets.topic.segment.bytes','producer.id.expiration.ms','producer.purgatory.purge.interval.requests','queued.max.request.bytes','queued.max.requests','quota.window.num','quota.window.size.seconds','remote.fetch.max.wait.ms','remote.list.offsets.request.timeout.ms','remote.log.index.file.cache.total.size.bytes','remote.log.manager.copier.thread.pool.size','remote.log.manager.copy.max.bytes.per.second','remote.log.manager.copy.quota.window.num','remote.log.manager.copy.quota.window.size.seconds','remote.log.manager.expiration.thread.pool.size','remote.log.manager.fetch.max.bytes.per.second','remote.log.manager.fetch.quota.window.num','remote.log.manager.fetch.quota.window.size.seconds','remote.log.manager.follower.thread.pool.size','remote.log.manager.task.interval.ms','remote.log.manager.thread.pool.size','remote.log.reader.max.pending.tasks','remote.log.reader.threads','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.min.bytes','replica.fetch.response.max.bytes','replica.fetch.wait.max.ms','replica.high.watermark.checkpoint.interval.ms','replica.lag.time.max.ms','replica.selector.class','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','replication.quota.window.num','replication.quota.window.size.seconds','request.timeout.ms','rest.proxy.consumer.instance.timeout.ms','rest.proxy.consumer.instances.max','rest.proxy.consumer.instances.per.user.max','schema.registry.max.bytes','share.coordinator.append.linger.ms','share.coordinator.cached.buffer.max.bytes','share.coordinator.load.buffer.size','share.coordinator.snapshot.update.records.per.snapshot','share.coordinator.state.topic.compression.codec','share.coordinator.state.topic.min.isr','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.replication.factor','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','share.fetch.purgatory.purge.interval.requests','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms','socket.listen.backlog.size','socket.receive.buffer.bytes','socket.request.max.bytes','socket.send.buffer.bytes','ssl.cipher.suites','ssl.enabled.protocols','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.partition.verification.enable','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.replication.factor','transaction.state.log.segment.bytes','transaction.two.phase.commit.enable','transactional.id.expiration.ms','unclean.leader.election.enable'])
                - message: 'a config must keep its default: no other value is supported'
                  messageExpression: ([[['group.share.assignors','simple'],['group.streams.assignors','sticky'],['max.connections.per.ip.overrides','']].filter(p, p[0] in self && !(self[p[0]] in [p[1]]))[0]].map(p, p[0] + (" must keep its default:" + " only '") + p[1] + "' is supported")[0])
                  rule: (![['group.share.assignors','simple'],['group.streams.assignors','sticky'],['max.connections.per.ip.overrides','']].exists(p, p[0] in self && !(self[p[0]] in [p[1]])))
                - message: a config must be an integer within its bounds
                  messageExpression: ([[['compression.zstd.level','-131072','22'],['group.coordinator.append.linger.ms','-1','2147483647'],['share.coordinator.append.linger.ms','-1','2147483647'],['socket.receive.buffer.bytes','-1','2147483647'],['socket.send.buffer.bytes','-1','2147483647'],['barnabas.replica.fetch.interval.ms','0','10'],['share.coordinator.snapshot.update.records.per.snapshot','0','500'],['compression.lz4.level','1','17'],['group.share.max.size','1','1000'],['default.replication.factor','1','32767'],['offsets.topic.replication.factor','1','32767'],['share.coordinator.state.topic.min.isr','1','32767'],['share.coordinator.state.topic.replication.factor','1','32767'],['transaction.state.log.replication.factor','1','32767'],['max.decompressed.message.bytes','1','2147483639'],['group.share.min.delivery.count.limit','2','5'],['group.share.delivery.count.limit','2','10'],['log.index.size.max.bytes','4','2147483647'],['group.share.max.delivery.count.limit','5','25'],['group.share.min.partition.max.record.locks','100','2000'],['group.share.partition.max.record.locks','100','10000'],['barnabas.bucket.request.timeout.ms','100','2147483647'],['barnabas.bucket.orphan.grace.ms','100','3153600000000'],['group.share.min.record.lock.duration.ms','1000','30000'],['group.share.record.lock.duration.ms','1000','3600000'],['rest.proxy.consumer.instance.timeout.ms','1000','2147483647'],['http.api.max.request.bytes','1024','67108864'],['fetch.max.bytes','1024','2147483647'],['group.share.max.partition.max.record.locks','2000','10000'],['group.share.max.record.lock.duration.ms','30000','3600000'],['group.coordinator.cached.buffer.max.bytes','524288','2147483647'],['share.coordinator.cached.buffer.max.bytes','524288','2147483647'],['log.segment.bytes','1048576','2147483647'],['metadata.log.segment.bytes','8388608','2147483647']].filter(p, p[0] in self && (!(type(self[p[0]]) in [int] || !(self[p[0]] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[p[0]]) || self[p[0]].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[p[0]].charAt(0) in ['+','-'])) || int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2])))[0]].map(p, p[0] + ' must be an integer from ' + p[1] + ' to ' + p[2])[0])
                  rule: (![['compression.zstd.level','-131072','22'],['group.coordinator.append.linger.ms','-1','2147483647'],['share.coordinator.append.linger.ms','-1','2147483647'],['socket.receive.buffer.bytes','-1','2147483647'],['socket.send.buffer.bytes','-1','2147483647'],['barnabas.replica.fetch.interval.ms','0','10'],['share.coordinator.snapshot.update.records.per.snapshot','0','500'],['compression.lz4.level','1','17'],['group.share.max.size','1','1000'],['default.replication.factor','1','32767'],['offsets.topic.replication.factor','1','32767'],['share.coordinator.state.topic.min.isr','1','32767'],['share.coordinator.state.topic.replication.factor','1','32767'],['transaction.state.log.replication.factor','1','32767'],['max.decompressed.message.bytes','1','2147483639'],['group.share.min.delivery.count.limit','2','5'],['group.share.delivery.count.limit','2','10'],['log.index.size.max.bytes','4','2147483647'],['group.share.max.delivery.count.limit','5','25'],['group.share.min.partition.max.record.locks','100','2000'],['group.share.partition.max.record.locks','100','10000'],['barnabas.bucket.request.timeout.ms','100','2147483647'],['barnabas.bucket.orphan.grace.ms','100','3153600000000'],['group.share.min.record.lock.duration.ms','1000','30000'],['group.share.record.lock.duration.ms','1000','3600000'],['rest.proxy.consumer.instance.timeout.ms','1000','2147483647'],['http.api.max.request.bytes','1024','67108864'],['fetch.max.bytes','1024','2147483647'],['group.share.max.partition.max.record.locks','2000','10000'],['group.share.max.record.lock.duration.ms','30000','3600000'],['group.coordinator.cached.buffer.max.bytes','524288','2147483647'],['share.coordinator.cached.buffer.max.bytes','524288','2147483647'],['log.segment.bytes','1048576','2147483647'],['metadata.log.segment.bytes','8388608','2147483647']].exists(p, p[0] in self && (!(type(self[p[0]]) in [int] || !(self[p[0]] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[p[0]]) || self[p[0]].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[p[0]].charAt(0) in ['+','-'])) || int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))))
                - message: a config must be an integer
                  messageExpression: self.filter(k, !(!(k in ['connections.max.idle.ms','connections.max.reauth.ms','log.cleaner.dedupe.buffer.size','log.flush.interval.ms','log.flush.scheduler.interval.ms','log.retention.bytes','log.retention.ms','log.roll.jitter.ms','log.roll.ms','metadata.log.segment.ms','metadata.max.retention.bytes','metadata.max.retention.ms','queued.max.request.bytes','replica.lag.time.max.ms','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) == int(self[k]))))[0] + (' must be an integer')
                  rule: self.all(k, !(k in ['connections.max.idle.ms','connections.max.reauth.ms','log.cleaner.dedupe.buffer.size','log.flush.interval.ms','log.flush.scheduler.interval.ms','log.retention.bytes','log.retention.ms','log.roll.jitter.ms','log.roll.ms','metadata.log.segment.ms','metadata.max.retention.bytes','metadata.max.retention.ms','queued.max.request.bytes','replica.lag.time.max.ms','socket.connection.setup.timeout.max.ms','socket.connection.setup.timeout.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) == int(self[k])))
                - message: a config must be an integer from -2147483648 to 2147483647
                  messageExpression: self.filter(k, !(!(k in ['controller.socket.timeout.ms','delete.records.purgatory.purge.interval.requests','fetch.purgatory.purge.interval.requests','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.min.session.timeout.ms','log.retention.hours','log.retention.minutes','num.replica.alter.log.dirs.threads','offset.metadata.max.bytes','offsets.topic.compression.codec','producer.purgatory.purge.interval.requests','replica.fetch.min.bytes','replica.fetch.wait.max.ms','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','request.timeout.ms','share.coordinator.state.topic.compression.codec','share.fetch.purgatory.purge.interval.requests']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= -2147483648 && int(self[k]) <= 2147483647)))[0] + (' must be an integer from -2147483648 to 2147483647')
                  rule: self.all(k, !(k in ['controller.socket.timeout.ms','delete.records.purgatory.purge.interval.requests','fetch.purgatory.purge.interval.requests','group.initial.rebalance.delay.ms','group.max.session.timeout.ms','group.min.session.timeout.ms','log.retention.hours','log.retention.minutes','num.replica.alter.log.dirs.threads','offset.metadata.max.bytes','offsets.topic.compression.codec','producer.purgatory.purge.interval.requests','replica.fetch.min.bytes','replica.fetch.wait.max.ms','replica.socket.receive.buffer.bytes','replica.socket.timeout.ms','request.timeout.ms','share.coordinator.state.topic.compression.codec','share.fetch.purgatory.purge.interval.requests']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= -2147483648 && int(self[k]) <= 2147483647))
                - message: log.local.retention.bytes must be an integer, -2 or more
                  rule: '!(''log.local.retention.bytes'' in self) || (int(self[''log.local.retention.bytes'']) >= -2)'
                - message: log.local.retention.ms must be an integer, -2 or more
                  rule: '!(''log.local.retention.ms'' in self) || (int(self[''log.local.retention.ms'']) >= -2)'
                - message: barnabas.restore.min.retention.ms must be an integer, -1 or more
                  rule: '!(''barnabas.restore.min.retention.ms'' in self) || (int(self[''barnabas.restore.min.retention.ms'']) >= -1)'
                - message: log.remote.copy.lag.bytes must be an integer, -1 or more
                  rule: '!(''log.remote.copy.lag.bytes'' in self) || (int(self[''log.remote.copy.lag.bytes'']) >= -1)'
                - message: log.remote.copy.lag.ms must be an integer, -1 or more
                  rule: '!(''log.remote.copy.lag.ms'' in self) || (int(self[''log.remote.copy.lag.ms'']) >= -1)'
                - message: a config must be an integer from 0 to 2147483647
                  messageExpression: self.filter(k, !(!(k in ['add.partitions.to.txn.retry.backoff.max.ms','connection.failed.authentication.delay.ms','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','group.consumer.assignment.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.min.assignment.interval.ms','group.share.assignment.interval.ms','group.share.max.assignment.interval.ms','group.share.min.assignment.interval.ms','group.streams.assignment.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.num.standby.replicas','log.cleaner.io.buffer.size','log.cleaner.threads','log.flush.offset.checkpoint.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.roll.jitter.hours','max.connection.creation.rate','max.connections','max.connections.per.ip','max.incremental.fetch.session.cache.slots','message.max.bytes','metadata.max.idle.interval.ms','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.response.max.bytes','rest.proxy.consumer.instances.max','rest.proxy.consumer.instances.per.user.max']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 0 && int(self[k]) <= 2147483647)))[0] + (' must be an integer from 0 to 2147483647')
                  rule: self.all(k, !(k in ['add.partitions.to.txn.retry.backoff.max.ms','connection.failed.authentication.delay.ms','controller.quorum.append.linger.ms','controller.quorum.election.backoff.max.ms','controller.quorum.election.timeout.ms','controller.quorum.fetch.timeout.ms','controller.quorum.request.timeout.ms','controller.quorum.retry.backoff.ms','group.consumer.assignment.interval.ms','group.consumer.max.assignment.interval.ms','group.consumer.min.assignment.interval.ms','group.share.assignment.interval.ms','group.share.max.assignment.interval.ms','group.share.min.assignment.interval.ms','group.streams.assignment.interval.ms','group.streams.initial.rebalance.delay.ms','group.streams.max.assignment.interval.ms','group.streams.max.standby.replicas','group.streams.min.assignment.interval.ms','group.streams.num.standby.replicas','log.cleaner.io.buffer.size','log.cleaner.threads','log.flush.offset.checkpoint.interval.ms','log.flush.start.offset.checkpoint.interval.ms','log.index.interval.bytes','log.roll.jitter.hours','max.connection.creation.rate','max.connections','max.connections.per.ip','max.incremental.fetch.session.cache.slots','message.max.bytes','metadata.max.idle.interval.ms','replica.fetch.backoff.ms','replica.fetch.max.bytes','replica.fetch.response.max.bytes','rest.proxy.consumer.instances.max','rest.proxy.consumer.instances.per.user.max']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 0 && int(self[k]) <= 2147483647))
                - message: a config must be an integer, 0 or more
                  messageExpression: self.filter(k, !(!(k in ['log.cleaner.backoff.ms','log.cleaner.delete.retention.ms','log.cleaner.min.compaction.lag.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.segment.delete.delay.ms','metadata.log.max.snapshot.interval.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 0)))[0] + (' must be an integer, 0 or more')
                  rule: self.all(k, !(k in ['log.cleaner.backoff.ms','log.cleaner.delete.retention.ms','log.cleaner.min.compaction.lag.ms','log.message.timestamp.after.max.ms','log.message.timestamp.before.max.ms','log.segment.delete.delay.ms','metadata.log.max.snapshot.interval.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 0))
                - message: a config must be an integer from 1 to 2147483647
                  messageExpression: self.filter(k, !(!(k in ['add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','background.threads','broker.heartbeat.interval.ms','broker.session.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quota.window.num','controller.quota.window.size.seconds','group.consumer.heartbeat.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.background.threads','group.coordinator.threads','group.max.size','group.share.heartbeat.interval.ms','group.share.max.heartbeat.interval.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.min.heartbeat.interval.ms','group.share.min.session.timeout.ms','group.share.session.timeout.ms','group.streams.heartbeat.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.session.timeout.ms','http.api.idle.timeout.ms','http.api.max.connections','http.api.transfer.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','log.roll.hours','max.request.partition.size.limit','metrics.num.samples','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.fetchers','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.minutes','offsets.topic.num.partitions','offsets.topic.segment.bytes','producer.id.expiration.ms','queued.max.requests','quota.window.num','quota.window.size.seconds','remote.fetch.max.wait.ms','remote.log.manager.copier.thread.pool.size','remote.log.manager.copy.quota.window.num','remote.log.manager.copy.quota.window.size.seconds','remote.log.manager.expiration.thread.pool.size','remote.log.manager.fetch.quota.window.num','remote.log.manager.fetch.quota.window.size.seconds','remote.log.manager.follower.thread.pool.size','remote.log.manager.thread.pool.size','remote.log.reader.max.pending.tasks','remote.log.reader.threads','replication.quota.window.num','replication.quota.window.size.seconds','share.coordinator.load.buffer.size','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','socket.listen.backlog.size','socket.request.max.bytes','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.segment.bytes','transactional.id.expiration.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 1 && int(self[k]) <= 2147483647)))[0] + (' must be an integer from 1 to 2147483647')
                  rule: self.all(k, !(k in ['add.partitions.to.txn.retry.backoff.ms','alter.log.dirs.replication.quota.window.num','alter.log.dirs.replication.quota.window.size.seconds','background.threads','broker.heartbeat.interval.ms','broker.session.timeout.ms','controller.quorum.fetch.max.bytes','controller.quorum.fetch.snapshot.max.bytes','controller.quota.window.num','controller.quota.window.size.seconds','group.consumer.heartbeat.interval.ms','group.consumer.max.heartbeat.interval.ms','group.consumer.max.session.timeout.ms','group.consumer.max.size','group.consumer.min.heartbeat.interval.ms','group.consumer.min.session.timeout.ms','group.consumer.session.timeout.ms','group.coordinator.background.threads','group.coordinator.threads','group.max.size','group.share.heartbeat.interval.ms','group.share.max.heartbeat.interval.ms','group.share.max.session.timeout.ms','group.share.max.share.sessions','group.share.min.heartbeat.interval.ms','group.share.min.session.timeout.ms','group.share.session.timeout.ms','group.streams.heartbeat.interval.ms','group.streams.max.heartbeat.interval.ms','group.streams.max.session.timeout.ms','group.streams.max.size','group.streams.min.heartbeat.interval.ms','group.streams.min.session.timeout.ms','group.streams.session.timeout.ms','http.api.idle.timeout.ms','http.api.max.connections','http.api.transfer.timeout.ms','initial.broker.registration.timeout.ms','kafka.metrics.polling.interval.secs','log.roll.hours','max.request.partition.size.limit','metrics.num.samples','min.insync.replicas','num.io.threads','num.network.threads','num.partitions','num.recovery.threads.per.data.dir','num.replica.fetchers','offsets.commit.timeout.ms','offsets.load.buffer.size','offsets.retention.minutes','offsets.topic.num.partitions','offsets.topic.segment.bytes','producer.id.expiration.ms','queued.max.requests','quota.window.num','quota.window.size.seconds','remote.fetch.max.wait.ms','remote.log.manager.copier.thread.pool.size','remote.log.manager.copy.quota.window.num','remote.log.manager.copy.quota.window.size.seconds','remote.log.manager.expiration.thread.pool.size','remote.log.manager.fetch.quota.window.num','remote.log.manager.fetch.quota.window.size.seconds','remote.log.manager.follower.thread.pool.size','remote.log.manager.thread.pool.size','remote.log.reader.max.pending.tasks','remote.log.reader.threads','replication.quota.window.num','replication.quota.window.size.seconds','share.coordinator.load.buffer.size','share.coordinator.state.topic.num.partitions','share.coordinator.state.topic.segment.bytes','share.coordinator.threads','share.coordinator.write.timeout.ms','socket.listen.backlog.size','socket.request.max.bytes','telemetry.max.bytes','transaction.abort.timed.out.transaction.cleanup.interval.ms','transaction.max.timeout.ms','transaction.remove.expired.transaction.cleanup.interval.ms','transaction.state.log.load.buffer.size','transaction.state.log.min.isr','transaction.state.log.num.partitions','transaction.state.log.segment.bytes','transactional.id.expiration.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 1 && int(self[k]) <= 2147483647))
                - message: a config must be an integer, 1 or more
                  messageExpression: self.filter(k, !(!(k in ['leader.imbalance.check.interval.seconds','log.cleaner.max.compaction.lag.ms','log.flush.interval.messages','log.retention.check.interval.ms','metadata.log.max.record.bytes.between.snapshots','metrics.sample.window.ms','offsets.retention.check.interval.ms','remote.list.offsets.request.timeout.ms','remote.log.index.file.cache.total.size.bytes','remote.log.manager.copy.max.bytes.per.second','remote.log.manager.fetch.max.bytes.per.second','remote.log.manager.task.interval.ms','replica.high.watermark.checkpoint.interval.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 1)))[0] + (' must be an integer, 1 or more')
                  rule: self.all(k, !(k in ['leader.imbalance.check.interval.seconds','log.cleaner.max.compaction.lag.ms','log.flush.interval.messages','log.retention.check.interval.ms','metadata.log.max.record.bytes.between.snapshots','metrics.sample.window.ms','offsets.retention.check.interval.ms','remote.list.offsets.request.timeout.ms','remote.log.index.file.cache.total.size.bytes','remote.log.manager.copy.max.bytes.per.second','remote.log.manager.fetch.max.bytes.per.second','remote.log.manager.task.interval.ms','replica.high.watermark.checkpoint.interval.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 1))
                - message: http.api.max.buffered.bytes must be an integer, 1048576 or more
                  rule: '!(''http.api.max.buffered.bytes'' in self) || (int(self[''http.api.max.buffered.bytes'']) >= 1048576)'
                - message: schema.registry.max.bytes must be an integer, 1048576 or more
                  rule: '!(''schema.registry.max.bytes'' in self) || (int(self[''schema.registry.max.bytes'']) >= 1048576)'
                - message: compression.gzip.level must be an integer from 1 to 9, or -1
                  rule: '!(''compression.gzip.level'' in self) || (int(self[''compression.gzip.level'']) == -1 || int(self[''compression.gzip.level'']) >= 1 && int(self[''compression.gzip.level'']) <= 9)'
                - message: log.cleaner.io.buffer.load.factor must be a decimal number, quoted
                  rule: '!(''log.cleaner.io.buffer.load.factor'' in self) || (double(self[''log.cleaner.io.buffer.load.factor'']) == double(self[''log.cleaner.io.buffer.load.factor'']))'
                - message: log.cleaner.io.max.bytes.per.second must be a decimal number, quoted
                  rule: '!(''log.cleaner.io.max.bytes.per.second'' in self) || (double(self[''log.cleaner.io.max.bytes.per.second'']) == double(self[''log.cleaner.io.max.bytes.per.second'']))'
                - message: log.cleaner.min.cleanable.ratio must be a decimal number from 0 to 1, quoted
                  rule: '!(''log.cleaner.min.cleanable.ratio'' in self) || (double(self[''log.cleaner.min.cleanable.ratio'']) >= 0.0 && double(self[''log.cleaner.min.cleanable.ratio'']) <= 1.0)'
                - message: a config must be the string 'true' or 'false', quoted
                  messageExpression: self.filter(k, !(!(k in ['auto.create.topics.enable','auto.leader.rebalance.enable','barnabas.bucket.checksum.enable','barnabas.client.failover.enable','barnabas.log.durable.acks','controlled.shutdown.enable','delete.topic.enable','errors.deadletterqueue.auto.create.topics.enable','follower.fetch.last.tiered.offset.enable','log.cleaner.enable','log.preallocate','transaction.partition.verification.enable','transaction.two.phase.commit.enable','unclean.leader.election.enable']) || (self[k] in ['true', 'false'])))[0] + (' must be the string \'true\' or \'false\', quoted')
                  rule: self.all(k, !(k in ['auto.create.topics.enable','auto.leader.rebalance.enable','barnabas.bucket.checksum.enable','barnabas.client.failover.enable','barnabas.log.durable.acks','controlled.shutdown.enable','delete.topic.enable','errors.deadletterqueue.auto.create.topics.enable','follower.fetch.last.tiered.offset.enable','log.cleaner.enable','log.preallocate','transaction.partition.verification.enable','transaction.two.phase.commit.enable','unclean.leader.election.enable']) || (self[k] in ['true', 'false']))
                - message: 'group.streams.topology.description.plugin.class must be one of: org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin'
                  rule: '!(''group.streams.topology.description.plugin.class'' in self) || (self[''group.streams.topology.description.plugin.class''] in ['''',''org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin''])'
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
              configs:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'configs is not supported here: use config'
                  rule: 'false'
              configuration:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'configuration is not supported here: use config'
                  rule: 'false'
              conifg:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'conifg is not supported here: use config'
                  rule: 'false'
              conig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'conig is not supported here: use config'
                  rule: 'false'
              console:
                description: Enables the web console at `<cluster>-bootstrap.<namespace>.svc:8083`. Users sign in, and see what their ACLs allow. A change restarts the brokers.
                properties:
                  actions:
                    description: The changes that users may make, within their ACLs. By default, the console is read-only.
                    items:
                      description: A change that the console offers.
                      enum:
                      - produce
                      - resend
                      - reset-offsets
                      - create-topic
                      type: string
                    maxItems: 4
                    type: array
                  listener:
                    description: A listener with SCRAM authentication, whose users sign in with their passwords. Its certificate and `networkPolicy` apply.
                    maxLength: 15
                    minLength: 1
                    type: string
                  oidc:
                    description: Enables sign-in through the identity provider of an `oauth` listener. Requires `url`.
                    properties:
                      clientId:
                        description: The ID of a client with the redirect URI `<url>/auth/callback`.
                        maxLength: 255
                        pattern: ^[-A-Za-z0-9._~%/:@=+]+$
                        type: string
                      clientSecret:
                        description: The secret of a confidential client. A new value needs no restart.
                        properties:
                          key:
                            description: The key in the Secret.
                            maxLength: 253
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret, in the cluster's namespace.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      identity:
                        description: The token that identifies a user. With `id-token`, access tokens may be opaque, and the listener's audience does not apply. Defaults to `access-token`.
                        enum:
                        - access-token
                        - id-token
                        type: string
                      listener:
                        description: The `oauth` listener that validates tokens. Its `networkPolicy` applies, and its certificate unless `console.listener` is set.
                        maxLength: 15
                        minLength: 1
                        type: string
                      parameters:
                        additionalProperties:
                          maxLength: 255
                          pattern: ^[-A-Za-z0-9._~%/:@=+* ]+$
                          type: string
                        description: Further parameters of the sign-in request, such as `audience` or `access_type`.
                        maxProperties: 16
                        type: object
                        x-kubernetes-validations:
                        - message: a parameter's name can have up to 63 letters, digits, '-', '.' and '_'
                          rule: self.all(k, k.matches('^[-A-Za-z0-9._]{1,63}$'))
                        - message: 'remove the reserved parameters: client_id, code_challenge, code_challenge_method, max_age, nonce, redirect_uri, request, request_uri, response_mode, response_type, scope, state'
                          rule: '![''client_id'',''code_challenge'',''code_challenge_method'',''max_age'',''nonce'',''redirect_uri'',''request'',''request_uri'',''response_mode'',''response_type'',''scope'',''state''].exists(k, k in self)'
                      scopes:
                        description: The scopes to request. Defaults to `openid`.
                        items:
                          maxLength: 255
                          pattern: ^[-A-Za-z0-9._~%/:@=+]+$
                          type: string
                        maxItems: 16
                        type: array
                      userInfoUrl:
                        description: Allows the provider's `userinfo_endpoint` if it is not on the issuer's host and port. With `id-token`, brokers request it when a token lacks a claim.
                        maxLength: 512
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be an https:// URL without credentials or a fragment: percent-encode special characters'
                          rule: self.matches('^https://[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?(:([1-5]?[0-9]{1,4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-A-Za-z0-9._~%/:@=&?+]*)?$')
                    required:
                    - clientId
                    - listener
                    type: object
                  sessionTimeoutMinutes:
                    description: The time from sign-in until a session expires. Defaults to 480.
                    maximum: 10080.0
                    minimum: 1.0
                    type: integer
                  url:
                    description: The address that browsers open, without a path, such as `https://kafka.example.com`.
                    maxLength: 253
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'console needs a way to sign in: set listener, oidc or both'
                  rule: has(self.listener) || has(self.oidc)
                - message: console.oidc needs console.url, the address that browsers open
                  rule: '!has(self.oidc) || has(self.url)'
                - message: console.url must be https://HOST or https://HOST:PORT, in lower case
                  rule: '!has(self.url) || self.url.matches(''^https://([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?[.])*[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/?$'')'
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
              dnsDomain:
                description: The DNS domain of the Kubernetes cluster, if it is not `cluster.local`. Certificates and HTTP APIs then also accept Service names under this domain.
                maxLength: 100
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                type: string
              extensions:
                description: Set to `Disabled` to prepare a return to Apache Kafka. The brokers then stop enforcing KafkaTenants, the ACLs of `allowTopicAdmin` are revoked, and KafkaClusterLinks stall. `Enabled` is the same as unset.
                enum:
                - Enabled
                - Disabled
                type: string
              formatVersion:
                description: 'Has no effect: brokers always write the latest formats.'
                maximum: 1.0
                minimum: 0.0
                type: integer
              hibernate:
                description: Stops all nodes, and keeps their volumes and addresses. Subject to `maintenance`.
                type: boolean
              image:
                description: The broker container image. Defaults to the image configured in the operator.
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
                description: Secrets with registry credentials for pulling the broker image.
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
              layout:
                description: The naming scheme. `Strimzi` keeps the Services, PVCs, log directories, listener names, CAs, principals and Secret keys of an adopted cluster. Defaults to `Barnabas`. Immutable.
                enum:
                - Barnabas
                - Strimzi
                type: string
              listeners:
                description: The listeners that clients connect to. Each is reachable at `<cluster>-bootstrap.<namespace>.svc:<port>`.
                items:
                  description: A port that clients connect to. Without `tls` traffic is unencrypted. Without `authentication` any client can connect, with full access unless `anonymousAccess` limits it.
                  properties:
                    advertisedHost:
                      description: The host that each broker of an external listener advertises, instead of `host`. `{nodeId}` stands for the broker ID, as in `kafka-{nodeId}.example.com`. Certificates from the operator include these names. You provide the DNS records.
                      maxLength: 200
                      pattern: ^([a-z0-9]|\{nodeId\})+((-+|\.)([a-z0-9]|\{nodeId\})+)*$
                      type: string
                    advertisedPort:
                      description: 'The port that each broker of an external listener advertises: an integer or, except for type `sni`, a sum such as `9100+{nodeId}`. Load balancers listen on this port. Defaults to 443 for `sni`, `port` for `loadBalancer`, and the node port for `nodePort`.'
                      maxLength: 14
                      maximum: 65535.0
                      minimum: 1.0
                      pattern: ^[1-9][0-9]{0,4}\+\{nodeId\}$
                      x-kubernetes-int-or-string: true
                    allowPlaintext:
                      description: Allows SCRAM authentication without TLS, also on a `nodePort` or `loadBalancer` listener. Anyone on the network path can then read and change records, take over a connection, and guess weak passwords offline. Rules out a rollback to Barnabas 0.4, which would ignore it.
                      type: boolean
                    annotations:
                      additionalProperties:
                        maxLength: 4096
                        type: string
                      description: Annotations for the Services, Ingresses and TLSRoutes of an external listener. `{nodeId}` in a value stands for the broker ID. Changes restart no broker.
                      maxProperties: 32
                      type: object
                      x-kubernetes-validations:
                      - message: 'keys under app.kubernetes.io/ and kafka.barnabas.dev/ are reserved for the operator: choose another prefix'
                        rule: self.all(k, !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/'))
                    auth:
                      description: 'Not supported: set tls: true and authentication on the listener.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'auth is not supported here: set tls: true and authentication on the listener'
                        rule: 'false'
                    authentication:
                      description: 'Requires clients to authenticate as KafkaUsers, whose ACLs then apply. Needs `tls: true` or `allowPlaintext`. By default, clients are not authenticated.'
                      properties:
                        authority:
                          description: 'Deprecated: use `clientCaSecretName`. If both are set, they must be equal.'
                          maxLength: 253
                          pattern: ^[-a-z0-9.]+$
                          type: string
                        clientCaSecretName:
                          description: Name of a Secret in this namespace whose `ca.crt` is trusted for client certificates, in addition to the operator's CA. Its optional `ca.crl` revokes certificates. Requires type `tls`.
                          maxLength: 253
                          pattern: ^[-a-z0-9.]+$
                          type: string
                        oauth:
                          anyOf:
                          - maxProperties: 5
                          - maxProperties: 6
                            required:
                            - tokenUrl
                          - maxProperties: 6
                            required:
                            - caSecretName
                          - maxProperties: 7
                            required:
                            - tokenUrl
                            - caSecretName
                          - maxProperties: 6
                            required:
                            - groupsClaim
                          - maxProperties: 7
                            required:
                            - tokenUrl
                            - groupsClaim
                          - maxProperties: 7
                            required:
                            - caSecretName
                            - groupsClaim
                          - maxProperties: 8
                            required:
                            - tokenUrl
                            - caSecretName
                            - groupsClaim
                          - maxProperties: 6
                            required:
                            - checkAccessTokenType
                          - maxProperties: 7
                            required:
                            - tokenUrl
                            - checkAccessTokenType
                          - maxProperties: 7
                            required:
                            - caSecretName
                            - checkAccessTokenType
                          - maxProperties: 8
                            required:
                            - tokenUrl
                            - caSecretName
                            - checkAccessTokenType
                          - maxProperties: 7
                            required:
                            - groupsClaim
                            - checkAccessTokenType
                          - maxProperties: 8
                            required:
                            - tokenUrl
                            - groupsClaim
                            - checkAccessTokenType
                          - maxProperties: 8
                            required:
                            - caSecretName
                            - groupsClaim
                            - checkAccessTokenType
                          - maxProperties: 9
                            required:
                            - tokenUrl
                            - caSecretName
                            - groupsClaim
                            - checkAccessTokenType
                          description: The identity provider whose tokens are accepted. Required for type `oauth`.
                          properties:
                            audience:
                              description: A value that the `aud` claim must contain. Use one that is specific to this cluster.
                              maxLength: 512
                              type: string
                              x-kubernetes-validations:
                              - message: must be a single value of letters, digits and -._~%/:@=&?+#|
                                rule: self.matches('^[-A-Za-z0-9._~%/:@=&?+#|]+$')
                            caSecretName:
                              description: Name of a Secret in this namespace whose `ca.crt` holds the only CAs trusted for `jwksUrl`. By default, public CAs are trusted.
                              maxLength: 253
                              pattern: ^[-a-z0-9.]+$
                              type: string
                            checkAccessTokenType:
                              description: Whether to reject tokens that are not marked as access tokens, such as ID tokens. Off by default, because some providers do not mark their tokens.
                              type: boolean
                            groupsClaim:
                              description: 'The claim that lists the client''s groups: a top-level name such as `groups`, or a JSON pointer such as `/realm_access/roles`. Allow ACLs can then name `Group:oauth:<provider>:<group>`. By default, clients have no groups.'
                              maxLength: 512
                              type: string
                              x-kubernetes-validations:
                              - message: must be a single value of letters, digits and -._~%/:@=&?+#|
                                rule: self.matches('^[-A-Za-z0-9._~%/:@=&?+#|]+$')
                            issuer:
                              description: The exact value of the `iss` claim, including any trailing slash. An HTTPS URL.
                              maxLength: 512
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be an https:// URL without credentials or a fragment: percent-encode special characters'
                                rule: self.matches('^https://[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?(:([1-5]?[0-9]{1,4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-A-Za-z0-9._~%/:@=&?+]*)?$')
                            jwksUrl:
                              description: 'The HTTPS URL of the token signing keys: `jwks_uri` in the OIDC discovery document.'
                              maxLength: 512
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be an https:// URL without credentials or a fragment: percent-encode special characters'
                                rule: self.matches('^https://[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?(:([1-5]?[0-9]{1,4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-A-Za-z0-9._~%/:@=&?+]*)?$')
                            principalClaim:
                              description: The top-level claim that identifies the client, usually `sub`. Choose a claim that users of the provider cannot edit.
                              maxLength: 512
                              type: string
                              x-kubernetes-validations:
                              - message: must be a single value of letters, digits and -._~%/:@=&?+#|
                                rule: self.matches('^[-A-Za-z0-9._~%/:@=&?+#|]+$')
                            provider:
                              description: A name of your choice for the identity provider, such as `keycloak`. KafkaUsers refer to it, and principals have the form `User:oauth:<provider>:<claim value>`.
                              maxLength: 32
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            tokenUrl:
                              description: 'The HTTPS URL from which clients request tokens: `token_endpoint` in the OIDC discovery document. Copied to the Secrets of KafkaUsers, and allowed for `console.oidc`.'
                              maxLength: 512
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be an https:// URL without credentials or a fragment: percent-encode special characters'
                                rule: self.matches('^https://[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?(:([1-5]?[0-9]{1,4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-A-Za-z0-9._~%/:@=&?+]*)?$')
                          required:
                          - audience
                          - issuer
                          - jwksUrl
                          - principalClaim
                          - provider
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type:
                          description: 'The authentication mechanism: `scram-sha-512` or `scram-sha-256` (password), `tls` (mTLS client certificate), `service-account` (Kubernetes ServiceAccount token) or `oauth` (access token of an OAuth 2.0 or OIDC provider).'
                          enum:
                          - scram-sha-512
                          - scram-sha-256
                          - tls
                          - service-account
                          - oauth
                          type: string
                      required:
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: 'oauth is required for type oauth and not allowed otherwise: it holds provider, issuer, jwksUrl, audience and principalClaim'
                        rule: has(self.oauth) == (self.type == 'oauth')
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
                    bootstrap:
                      description: For types `loadBalancer` and `sni`, adds one address that leads to any ready broker. By default, external clients bootstrap from the addresses of up to three brokers.
                      properties:
                        annotations:
                          additionalProperties:
                            maxLength: 4096
                            type: string
                          description: Annotations that add to or override the inherited ones.
                          maxProperties: 32
                          type: object
                          x-kubernetes-validations:
                          - message: 'keys under app.kubernetes.io/ and kafka.barnabas.dev/ are reserved for the operator: choose another prefix'
                            rule: self.all(k, !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/'))
                        host:
                          description: The DNS name that clients bootstrap from. Required for type `sni`. Defaults to the address of the load balancer.
                          maxLength: 253
                          pattern: ^[a-z0-9]+((-+|\.)[a-z0-9]+)*$
                          type: string
                        labels:
                          additionalProperties:
                            maxLength: 63
                            pattern: ^([A-Za-z0-9]([-_.]*[A-Za-z0-9])*)?$
                            type: string
                          description: Labels that add to or override the inherited ones.
                          maxProperties: 32
                          type: object
                          x-kubernetes-validations:
                          - message: 'keys under app.kubernetes.io/ and kafka.barnabas.dev/ are reserved for the operator: choose another prefix'
                            rule: self.all(k, !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/'))
                      type: object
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
                      description: For type `sni`, the Gateway to attach routes to, as `namespace/name`. Without `gateway` or `ingressClass`, you create the routes yourself.
                      maxLength: 317
                      pattern: ^[-a-z0-9]+/[-a-z0-9.]+$
                      type: string
                    host:
                      description: 'For type `nodePort`, the address to advertise instead of the Kubernetes nodes'' own. For type `sni`, the base domain: broker 0 is `broker-0.<host>:443`.'
                      maxLength: 200
                      type: string
                    ingressClass:
                      description: For type `sni`, the IngressClass of a controller that supports TLS passthrough.
                      maxLength: 253
                      pattern: ^[-a-z0-9.]+$
                      type: string
                    labels:
                      additionalProperties:
                        maxLength: 63
                        pattern: ^(([A-Za-z0-9]|\{nodeId\})([-_.]*([A-Za-z0-9]|\{nodeId\}))*)?$
                        type: string
                      description: Labels for the Services, Ingresses and TLSRoutes of an external listener. `{nodeId}` in a value stands for the broker ID. Changes restart no broker.
                      maxProperties: 32
                      type: object
                      x-kubernetes-validations:
                      - message: 'keys under app.kubernetes.io/ and kafka.barnabas.dev/ are reserved for the operator: choose another prefix'
                        rule: self.all(k, !k.startsWith('app.kubernetes.io/') && !k.startsWith('kafka.barnabas.dev/'))
                    loadBalancerClass:
                      description: For type `loadBalancer`, the `loadBalancerClass` of the Services. Cannot be added, changed or removed later.
                      maxLength: 317
                      pattern: ^([a-z0-9]+((-+|\.)[a-z0-9]+)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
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
                      description: Name of the listener, unique in the cluster. Kafka's listener name is its upper-case form.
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
                      description: The namespaces and CIDR ranges that may connect, such as `shop` and `10.0.0.0/8`. By default, all sources may connect.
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
                      description: The TCP port. Must be unique in the cluster and above 1023.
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
                      description: Enables TLS. Defaults to false. Unless `certificate` is set, the brokers' certificate is signed by the cluster CA, which is `ca.crt` in each KafkaUser's Secret.
                      type: boolean
                    type:
                      description: How the listener is exposed. `internal` (default) is reachable only inside Kubernetes. `nodePort` and `loadBalancer` expose each broker through its own Service. `sni` uses an Ingress or Gateway with TLS passthrough, routed by SNI.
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
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                  - message: listener names must consist of lower-case letters, digits and single '-', and start with a letter
                    rule: self.name.matches('^[a-z](-?[a-z0-9])*$')
                  - message: 'host must be a lower-case DNS name or an IPv4 address: remove scheme and port'
                    rule: '!has(self.host) || self.host.matches(''^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'')'
                  - message: 'networkPolicy entries must be namespace names or CIDR ranges: write an address as 10.0.0.1/32'
                    rule: '!has(self.networkPolicy) || self.networkPolicy.all(p, p.matches(''^([a-z0-9]([-a-z0-9]*[a-z0-9])?|[0-9a-f.:]+/[0-9]+)$''))'
                  - message: 'the names controller, http and replication are reserved for internal ports: choose another name'
                    rule: '!(self.name in [''controller'', ''http'', ''replication''])'
                  - message: 'ports 8080, 9090 and 9091 are reserved (HTTP, controller, replication): choose another, such as 9092'
                    rule: '!(self.port in [8080, 9090, 9091])'
                  - message: 'authentication needs tls: true, because unencrypted connections can be hijacked. For SCRAM clients that cannot use TLS, see allowPlaintext'
                    rule: '!has(self.authentication) || (has(self.tls) && self.tls) || (has(self.allowPlaintext) && self.allowPlaintext)'
                  - message: 'allowPlaintext is only for a listener with SCRAM authentication, without tls, and not of type sni: remove it'
                    rule: '!has(self.allowPlaintext) || !self.allowPlaintext || !(has(self.tls) && self.tls) && has(self.authentication) && self.authentication.type.startsWith(''scram-'') && (!has(self.type) || self.type != ''sni'')'
                  - message: 'an external listener without authentication would give any client full access: add tls: true and authentication'
                    rule: '!has(self.type) || self.type == ''internal'' || has(self.authentication)'
                  - message: host is required for type sni, optional for nodePort and not allowed otherwise; any external listener can set advertisedHost instead
                    rule: 'has(self.host) ? has(self.type) && self.type in [''nodePort'', ''sni''] : !has(self.type) || self.type != ''sni'' || has(self.advertisedHost)'
                  - message: 'gateway and ingressClass require type sni: remove them, or change the type'
                    rule: '!has(self.gateway) && !has(self.ingressClass) || has(self.type) && self.type == ''sni'''
                  - message: 'certificate needs tls: true'
                    rule: '!has(self.certificate) || (has(self.tls) && self.tls)'
                  - message: clientCaSecretName (or authority) requires authentication type tls
                    rule: '!has(self.authentication) || self.authentication.type == ''tls'' || !(has(self.authentication.clientCaSecretName) || has(self.authentication.authority))'
                  - message: 'clientCaSecretName and its deprecated alias authority differ: remove authority'
                    rule: '!has(self.authentication) || !has(self.authentication.clientCaSecretName) || !has(self.authentication.authority) || self.authentication.clientCaSecretName == self.authentication.authority'
                  - message: 'advertisedHost, advertisedPort, annotations and labels require an external listener: set type, or remove them'
                    rule: has(self.type) && self.type != 'internal' || !has(self.advertisedHost) && !has(self.advertisedPort) && (!has(self.annotations) || size(self.annotations) == 0) && (!has(self.labels) || size(self.labels) == 0)
                  - message: 'advertisedHost replaces host: remove one of them'
                    rule: '!has(self.host) || !has(self.advertisedHost)'
                  - message: 'loadBalancerClass requires type loadBalancer: remove it, or change the type'
                    rule: '!has(self.loadBalancerClass) || has(self.type) && self.type == ''loadBalancer'''
                  - message: bootstrap requires type loadBalancer, or type sni and bootstrap.host
                    rule: '!has(self.bootstrap) || has(self.type) && (self.type == ''loadBalancer'' || self.type == ''sni'' && has(self.bootstrap.host))'
                  - message: 'type sni routes by host name: put {nodeId} in advertisedHost'
                    rule: '!has(self.type) || self.type != ''sni'' || !has(self.advertisedHost) || self.advertisedHost.contains(''{nodeId}'')'
                  - message: 'type sni has one port for all brokers: set advertisedPort to an integer'
                    rule: '!has(self.type) || self.type != ''sni'' || !has(self.advertisedPort) || !string(self.advertisedPort).endsWith(''}'')'
                  - message: 'advertisedHost has a DNS label of more than 63 characters: shorten it'
                    rule: '!has(self.advertisedHost) || !self.advertisedHost.matches(''[^.]{64}'')'
                  - message: 'has an unknown field: use only advertisedHost, advertisedPort, allowPlaintext, annotations, authentication, bootstrap, certificate, gateway, host, ingressClass, labels, loadBalancerClass, name, networkPolicy, port, tls, type'
                    rule: 'size(dyn(self)) <= 2 + (has(dyn(self).advertisedHost) ? 1 : 0) + (has(dyn(self).advertisedPort) ? 1 : 0) + (has(dyn(self).allowPlaintext) ? 1 : 0) + (has(dyn(self).annotations) ? 1 : 0) + (has(dyn(self).auth) ? 1 : 0) + (has(dyn(self).authentication) ? 1 : 0) + (has(dyn(self).authentification) ? 1 : 0) + (has(dyn(self).authorization) ? 1 : 0) + (has(dyn(self).bootstrap) ? 1 : 0) + (has(dyn(self).certificate) ? 1 : 0) + (has(dyn(self).configuration) ? 1 : 0) + (has(dyn(self).gateway) ? 1 : 0) + (has(dyn(self).host) ? 1 : 0) + (has(dyn(self).ingressClass) ? 1 : 0) + (has(dyn(self).labels) ? 1 : 0) + (has(dyn(self).loadBalancerClass) ? 1 : 0) + (has(dyn(self).loadBalancerSourceRanges) ? 1 : 0) + (has(dyn(self).networkPolicies) ? 1 : 0) + (has(dyn(self).networkPolicy) ? 1 : 0) + (has(dyn(self).networkPolicyPeers) ? 1 : 0) + (has(dyn(self).sasl) ? 1 : 0) + (has(dyn(self).ssl) ? 1 : 0) + (has(dyn(self).tls) ? 1 : 0) + (has(dyn(self).type) ? 1 : 0)'
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: 'two listeners have the same port: give each its own'
                  rule: self.all(a, self.exists_one(b, b.port == a.port))
                - message: 'a listener''s name and port cannot change, because clients would lose access during the rolling restart: add a new listener, migrate the clients, then remove the old listener'
                  rule: self.all(n, !oldSelf.exists(o, (o.name == n.name) != (o.port == n.port)))
                - message: 'a listener''s tls and authentication cannot change, because clients would lose access: add a new listener, migrate the clients, then remove the old listener'
                  rule: 'self.all(n, !oldSelf.exists(o, o.name == n.name && ((has(o.tls) && o.tls) != (has(n.tls) && n.tls) || (has(o.authentication) ? o.authentication.type : '''') != (has(n.authentication) ? n.authentication.type : ''''))))'
                - message: 'listeners with the same oauth.provider share principals: give them the same issuer, jwksUrl and principalClaim, or choose another provider name'
                  rule: self.all(a, !has(a.authentication) || !has(a.authentication.oauth) || self.all(b, !has(b.authentication) || !has(b.authentication.oauth) || a.authentication.oauth.provider != b.authentication.oauth.provider || (a.authentication.oauth.issuer == b.authentication.oauth.issuer && a.authentication.oauth.jwksUrl == b.authentication.oauth.jwksUrl && a.authentication.oauth.principalClaim == b.authentication.oauth.principalClaim)))
                - message: 'Kubernetes cannot change the loadBalancerClass of a Service: add a new listener, migrate the clients, then remove the old listener'
                  rule: 'self.all(n, !has(n.type) || n.type != ''loadBalancer'' || oldSelf.all(o, o.name != n.name || !has(o.type) || o.type != ''loadBalancer'' || (has(o.loadBalancerClass) ? o.loadBalancerClass : '''') == (has(n.loadBalancerClass) ? n.loadBalancerClass : '''')))'
              maintenance:
                description: Restricts when restarts, replica moves and other disruptive actions start. Revocation, certificate renewal and rollback are exempt.
                properties:
                  approval:
                    description: With `Manual`, a plan runs only once the annotation `kafka.barnabas.dev/approve` equals `status.plan.id`. Defaults to `Automatic`.
                    enum:
                    - Automatic
                    - Manual
                    type: string
                  paused:
                    default: false
                    description: Stops the operator from starting disruptive actions. A restart or move in progress finishes.
                    type: boolean
                  windows:
                    description: The periods in which disruptive actions may start. By default they may start at any time.
                    items:
                      description: A weekly maintenance window.
                      properties:
                        days:
                          description: The days on which the window opens. Defaults to every day.
                          items:
                            description: A day of the week.
                            enum:
                            - Monday
                            - Tuesday
                            - Wednesday
                            - Thursday
                            - Friday
                            - Saturday
                            - Sunday
                            type: string
                          maxItems: 7
                          type: array
                        end:
                          description: The time at which the window closes. If it is not after `start`, it is on the next day.
                          pattern: ^([01]?[0-9]|2[0-3]):[0-5][0-9]$
                          type: string
                        start:
                          description: The time at which the window opens, such as `"22:00"`.
                          pattern: ^([01]?[0-9]|2[0-3]):[0-5][0-9]$
                          type: string
                        timeZone:
                          description: The IANA time zone, such as `Europe/Berlin`. Defaults to UTC.
                          maxLength: 64
                          minLength: 1
                          type: string
                      required:
                      - end
                      - start
                      type: object
                    maxItems: 32
                    type: array
                type: object
              metadataVersion:
                description: The desired `metadata.version`, such as `4.3-IV0`. It is raised once all nodes support it, which rules out a downgrade to releases that do not. By default it never changes.
                maxLength: 16
                pattern: ^[0-9]+\.[0-9]+(-IV[0-9]+)?$
                type: string
              networkPolicy:
                description: Whether the operator manages a NetworkPolicy for the cluster. With `Managed` (default), listeners accept all clients unless their own `networkPolicy` restricts them, and other ports accept only the cluster and the operator. Use `Unmanaged` on platforms with their own policies, or with a service mesh that tunnels all connections through one port.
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
                description: Groups of nodes that share roles, storage, resources and scheduling. Pools can be added, scaled and removed. A removed pool keeps running until its replicas have moved.
                items:
                  description: A group of nodes that share roles, storage, resources and scheduling.
                  properties:
                    Config:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'Config is not supported here: use config'
                        rule: 'false'
                    brokerConfig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'brokerConfig is not supported here: use config'
                        rule: 'false'
                    cnfig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'cnfig is not supported here: use config'
                        rule: 'false'
                    cnofig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'cnofig is not supported here: use config'
                        rule: 'false'
                    cofig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'cofig is not supported here: use config'
                        rule: 'false'
                    cofnig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'cofnig is not supported here: use config'
                        rule: 'false'
                    conf:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'conf is not supported here: use config'
                        rule: 'false'
                    confg:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'confg is not supported here: use config'
                        rule: 'false'
                    confgi:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'confgi is not supported here: use config'
                        rule: 'false'
                    confi:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'confi is not supported here: use config'
                        rule: 'false'
                    config:
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                      description: Broker configs for this pool's nodes, which a change restarts. Retention, security and cluster-wide configs belong in `spec.config`.
                      maxProperties: 100
                      type: object
                    configs:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'configs is not supported here: use config'
                        rule: 'false'
                    configuration:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'configuration is not supported here: use config'
                        rule: 'false'
                    conifg:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'conifg is not supported here: use config'
                        rule: 'false'
                    conig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'conig is not supported here: use config'
                        rule: 'false'
                    firstNodeId:
                      default: 0
                      description: The node ID of the pool's first node. Further nodes are numbered consecutively. A node's ID is also its pod ordinal.
                      maximum: 1000000.0
                      minimum: 0.0
                      type: integer
                    name:
                      description: Name of the pool, unique in the cluster and part of its pods' names.
                      maxLength: 30
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    ocnfig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'ocnfig is not supported here: use config'
                        rule: 'false'
                    onfig:
                      description: 'Not supported: use config.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: 'onfig is not supported here: use config'
                        rule: 'false'
                    rack:
                      description: Sets `broker.rack` for all nodes of the pool. By default, each rack comes from a label of the Kubernetes node; see `spec.rack`.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                      type: string
                    replicas:
                      default: 1
                      description: The number of nodes, which may be 0. Scaling down moves the replicas off the nodes with the highest IDs, then removes those nodes.
                      maximum: 1000.0
                      minimum: 0.0
                      type: integer
                    resources:
                      description: CPU and memory requests and limits of each node's container.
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
                    roles:
                      default:
                      - controller
                      - broker
                      description: 'The roles of the pool''s nodes: `broker`, `controller`, or both (default).'
                      items:
                        description: A KRaft process role.
                        enum:
                        - broker
                        - controller
                        type: string
                      maxItems: 2
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    storage:
                      description: The persistent volume of each node.
                      properties:
                        autoExpand:
                          description: Expands volumes before they fill. Requires a StorageClass that supports expansion.
                          properties:
                            maxSize:
                              description: The size beyond which a volume is not expanded.
                              maxLength: 32
                              x-kubernetes-int-or-string: true
                              x-kubernetes-validations:
                              - message: 'a broker needs a volume of 64Mi or more: write it like 20Gi or 500M, without a B'
                                rule: type(self) in [int] && self >= 67108864 || type(self) in [string] && quantity(self).compareTo(quantity('64Mi')) >= 0
                            thresholdPercent:
                              description: The usage at which a volume is expanded, in percent. Defaults to 80.
                              maximum: 95.0
                              minimum: 1.0
                              type: integer
                          required:
                          - maxSize
                          type: object
                        class:
                          description: The StorageClass. Defaults to the default class of the Kubernetes cluster. It can change only while a node of the pool has no volume yet, and then applies to such nodes.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        deleteClaim:
                          default: false
                          description: Whether PVCs are deleted with the KafkaCluster, and after a scale-down has emptied and removed their node. By default they are retained, and a cluster recreated with the same names reuses the data.
                          type: boolean
                        metadata:
                          description: Labels and annotations of the PVCs, including existing ones.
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
                        size:
                          description: The volume size, for example `20Gi`. It can be increased if the StorageClass supports expansion. Existing volumes never shrink; the status reports those that are larger.
                          maxLength: 32
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: 'a broker needs a volume of 64Mi or more: write it like 20Gi or 500M, without a B'
                            rule: type(self) in [int] && self >= 67108864 || type(self) in [string] && quantity(self).compareTo(quantity('64Mi')) >= 0
                        volumeId:
                          description: 'With `layout: Strimzi`, the ID of the pool''s JBOD volume. The pods'' volume is then named `data-<ID>` instead of `data`, and so is the start of the PVCs'' names. Immutable.'
                          format: int32
                          minimum: 0.0
                          type: integer
                      required:
                      - size
                      type: object
                    template:
                      description: Metadata, scheduling and additions for the pods.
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
                                - message: 'the operator sets BARNABAS_HOLD_TOKEN, BARNABAS_RELEASED_TOKEN, BARNABAS_RELEASE_VERSION, BARNABAS_RESTRICTED_LINKS_DIR, CONTROLLERS, INITIAL_CONTROLLERS, NODE_ID, POD_NAME: choose another name'
                                  rule: '!(self in [''BARNABAS_HOLD_TOKEN'', ''BARNABAS_RELEASED_TOKEN'', ''BARNABAS_RELEASE_VERSION'', ''BARNABAS_RESTRICTED_LINKS_DIR'', ''CONTROLLERS'', ''INITIAL_CONTROLLERS'', ''NODE_ID'', ''POD_NAME''])'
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
                  - name
                  - storage
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: 'a cluster needs controllers: give a pool with replicas the role controller'
                  rule: self.exists(p, 'controller' in p.roles && p.replicas > 0)
                - message: 'a cluster needs brokers: give a pool with replicas the role broker'
                  rule: self.exists(p, 'broker' in p.roles && p.replicas > 0)
                - message: 'node pools have overlapping node IDs: set one pool''s firstNodeId above the IDs of all others, with room for them to grow'
                  rule: self.all(a, self.all(b, a.name == b.name || a.firstNodeId + a.replicas <= b.firstNodeId || b.firstNodeId + b.replicas <= a.firstNodeId))
              ocnfig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'ocnfig is not supported here: use config'
                  rule: 'false'
              onfig:
                description: 'Not supported: use config.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'onfig is not supported here: use config'
                  rule: 'false'
              quotas:
                description: 'Not supported: use defaultUserQuotas, or quotas of a KafkaUser.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'quotas is not supported here: use defaultUserQuotas, or quotas of a KafkaUser'
                  rule: 'false'
              rack:
                description: Configures rack awareness. By default, a broker's rack is the zone of its Kubernetes node.
                properties:
                  topologyKey:
                    default: topology.kubernetes.io/zone
                    description: The Kubernetes node label that provides each broker's rack. Pods are spread across its values. A node pool's `rack` takes precedence.
                    maxLength: 317
                    minLength: 1
                    pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                    type: string
                type: object
              replicationThrottle:
                description: The maximum rate of replica moves, in bytes per second per broker and direction. Up to this limit, the operator adapts the rate to replication health and client latency.
                format: int64
                minimum: 1024.0
                type: integer
              restProxy:
                description: Enables the REST proxy at `<cluster>-bootstrap.<namespace>.svc:8082`; `{}` uses the defaults. A change restarts the brokers. Records with schemas also need `schemaRegistry`.
                properties:
                  listener:
                    description: The listener whose TLS, authentication and `networkPolicy` apply. Has the same default as `schemaRegistry.listener`.
                    maxLength: 15
                    minLength: 1
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'has an unknown field: use only listener'
                  rule: 'size(dyn(self)) <= 0 + (has(dyn(self).listener) ? 1 : 0)'
              restoreFrom:
                description: Creates the cluster from another cluster's backup. Requires `tieredStorage`, whose endpoint and credentials apply unless this field has its own.
                properties:
                  account:
                    description: The storage account of an Azure container.
                    maxLength: 24
                    pattern: ^[a-z0-9]+$
                    type: string
                  caSecretName:
                    description: Name of a Secret in this namespace whose `ca.crt` has additional CAs for the endpoint.
                    maxLength: 253
                    pattern: ^[-a-z0-9.]+$
                    type: string
                  credentialsSecretName:
                    description: Name of a Secret in this namespace with the store's credentials, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Brokers reload it without a restart.
                    maxLength: 253
                    pattern: ^[-a-z0-9.]+$
                    type: string
                  encryptionKeySecretName:
                    description: Name of a Secret in this namespace whose entry `key` decrypts the backup's credentials and CA keys. Defaults to `tieredStorage.backup.encryptionKeySecretName`.
                    maxLength: 253
                    pattern: ^[-a-z0-9.]+$
                    type: string
                  endpoint:
                    description: The URL of an S3-compatible store or a private endpoint. Defaults to the cloud provider's.
                    maxLength: 512
                    pattern: ^https?://[-A-Za-z0-9._~/:\[\]]+$
                    type: string
                  generation:
                    description: The backup to restore, as `barnabas backup list` shows it. Defaults to the latest complete one. A partial backup is restored only if it is named here.
                    format: int64
                    minimum: 1.0
                    type: integer
                  keepUsers:
                    description: Kafka users without a KafkaUser that keep their restored access. A trailing `*` matches any suffix. Users whose password the operator did not set are always kept.
                    items:
                      maxLength: 512
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                  region:
                    description: The region of an S3 bucket.
                    maxLength: 64
                    pattern: ^[-A-Za-z0-9_]+$
                    type: string
                  url:
                    description: The `tieredStorage.url` of the cluster that was backed up. It is only read.
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX, with letters, digits and -._= and without a trailing slash
                      rule: self.matches('^(s3|gs|az)://[a-z0-9][-a-z0-9._]*(/[A-Za-z0-9_][-A-Za-z0-9._=]*)*$')
                  workloadIdentity:
                    description: Uses the cloud identity of the ServiceAccount `<cluster>-broker` instead of a Secret.
                    properties:
                      serviceAccountAnnotations:
                        additionalProperties:
                          type: string
                        description: Annotations of the ServiceAccount, such as `eks.amazonaws.com/role-arn`.
                        maxProperties: 16
                        type: object
                    type: object
                required:
                - url
                type: object
                x-kubernetes-validations:
                - message: set either credentialsSecretName or workloadIdentity, or also omit endpoint, region, account and caSecretName to use those of tieredStorage
                  rule: has(self.credentialsSecretName) != has(self.workloadIdentity) || !(has(self.credentialsSecretName) || has(self.endpoint) || has(self.region) || has(self.account) || has(self.caSecretName))
              rollout:
                description: How a change is verified on a canary before it reaches the other nodes.
                properties:
                  autoRollback:
                    description: Whether a failed canary is restored to the last good revision. If false, the rollout only stops. Defaults to true.
                    type: boolean
                  clientDnsCacheSeconds:
                    description: How long clients may have a replaced broker's old address. Its leadership, the next restart and evictions wait this long. Defaults to the operator's setting, normally 60.
                    maximum: 3600.0
                    minimum: 0.0
                    type: integer
                  progressDeadlineSeconds:
                    description: How long the canary may take to start and rejoin the ISRs. Defaults to 600.
                    maximum: 604800.0
                    minimum: 10.0
                    type: integer
                  restartBy:
                    description: How many nodes restart at once after the canary. With `Rack`, a whole rack does if a majority of the voters remains and no partition has two replicas in it. Defaults to `Node`.
                    enum:
                    - Node
                    - Rack
                    type: string
                  soakSeconds:
                    description: How long the canary must stay healthy before the rollout continues. Defaults to 15.
                    maximum: 604800.0
                    minimum: 0.0
                    type: integer
                type: object
              schemaRegistry:
                description: Enables the Schema Registry at `<cluster>-bootstrap.<namespace>.svc:8081`; `{}` uses the defaults. A change restarts the brokers. Removing the field keeps the stored schemas.
                properties:
                  listener:
                    description: The listener whose TLS, authentication and `networkPolicy` apply. The default prefers internal listeners, then those with authentication, then the first. Required if a change of `listeners` would change the default.
                    maxLength: 15
                    minLength: 1
                    type: string
                  takeover:
                    description: 'Allows changes to a `_schemas` topic that another registry has written, which is otherwise served read-only. Stop that registry first: two writers would assign duplicate IDs.'
                    type: boolean
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'has an unknown field: use only listener, takeover'
                  rule: 'size(dyn(self)) <= 0 + (has(dyn(self).listener) ? 1 : 0) + (has(dyn(self).takeover) ? 1 : 0)'
              selfHealing:
                description: Repairs that the operator performs only if enabled.
                properties:
                  rebuildLostBrokers:
                    default: false
                    description: Recreates a broker on an empty volume if the Kubernetes Node of its local volume was deleted. Brokers are rebuilt one at a time, and only while all their partitions have other in-sync replicas. Also applies to dedicated controllers.
                    type: boolean
                type: object
              services:
                description: Labels and annotations of the internal Services. External ones take those of their listener.
                properties:
                  bootstrap:
                    description: Labels and annotations of the Service `<cluster>-bootstrap`.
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
                  headless:
                    description: Labels and annotations of the headless Service `<cluster>-brokers`.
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
                type: object
              suspend:
                description: Stops the operator from changing the cluster's nodes and objects, for manual repairs. Topics, users, ACLs, certificates and the status are still reconciled.
                type: boolean
              tieredStorage:
                description: The bucket for backups and for topics with `remote.storage.enable`. A change is checked against the bucket, and then restarts the brokers.
                properties:
                  account:
                    description: The storage account of an Azure container.
                    maxLength: 24
                    pattern: ^[a-z0-9]+$
                    type: string
                  backup:
                    description: Configures backups to the same bucket. They are enabled by default.
                    properties:
                      dailyGenerations:
                        description: Also keeps the first backup of this many days (UTC). Defaults to 0.
                        maximum: 366.0
                        minimum: 0.0
                        type: integer
                      deletedTopicRetentionHours:
                        description: How long a deleted topic can still be restored. Defaults to 168.
                        maximum: 87600.0
                        minimum: 0.0
                        type: integer
                      enabled:
                        description: Whether the cluster is backed up. Defaults to true.
                        type: boolean
                      encryptionKeySecretName:
                        description: Name of a Secret in this namespace whose entry `key` encrypts credentials and CA keys. Without it, they are not backed up. Keep a copy of the key outside Kubernetes.
                        maxLength: 253
                        pattern: ^[-a-z0-9.]+$
                        type: string
                      generations:
                        description: The number of recent backups to keep. The last complete one always stays. Defaults to 12.
                        maximum: 1000.0
                        minimum: 1.0
                        type: integer
                      intervalSeconds:
                        description: The time between backups. Defaults to 300.
                        maximum: 604800.0
                        minimum: 5.0
                        type: integer
                      weeklyGenerations:
                        description: Also keeps the first backup of this many weeks, which start on Monday. Defaults to 0.
                        maximum: 520.0
                        minimum: 0.0
                        type: integer
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                    - message: 'has an unknown field: use only dailyGenerations, deletedTopicRetentionHours, enabled, encryptionKeySecretName, generations, intervalSeconds, weeklyGenerations'
                      rule: 'size(dyn(self)) <= 0 + (has(dyn(self).dailyGenerations) ? 1 : 0) + (has(dyn(self).deletedTopicRetentionHours) ? 1 : 0) + (has(dyn(self).enabled) ? 1 : 0) + (has(dyn(self).encryptionKeySecretName) ? 1 : 0) + (has(dyn(self).generations) ? 1 : 0) + (has(dyn(self).intervalSeconds) ? 1 : 0) + (has(dyn(self).weeklyGenerations) ? 1 : 0)'
                  caSecretName:
                    description: Name of a Secret in this namespace whose `ca.crt` has additional CAs for the endpoint.
                    maxLength: 253
                    pattern: ^[-a-z0-9.]+$
                    type: string
                  cacheSize:
                    description: The space on each broker's volume that caches remote reads, for example `2Gi`. Defaults to `1Gi`.
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'a broker needs a volume of 64Mi or more: write it like 20Gi or 500M, without a B'
                      rule: type(self) in [int] && self >= 67108864 || type(self) in [string] && quantity(self).compareTo(quantity('64Mi')) >= 0
                  credentialsSecretName:
                    description: Name of a Secret in this namespace with the store's credentials, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Brokers reload it without a restart.
                    maxLength: 253
                    pattern: ^[-a-z0-9.]+$
                    type: string
                  endpoint:
                    description: The URL of an S3-compatible store or a private endpoint. Defaults to the cloud provider's.
                    maxLength: 512
                    pattern: ^https?://[-A-Za-z0-9._~/:\[\]]+$
                    type: string
                  region:
                    description: The region of an S3 bucket.
                    maxLength: 64
                    pattern: ^[-A-Za-z0-9_]+$
                    type: string
                  url:
                    description: 'The bucket and a prefix that no other cluster uses: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`. It cannot change once the brokers use it.'
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX, with letters, digits and -._= and without a trailing slash
                      rule: self.matches('^(s3|gs|az)://[a-z0-9][-a-z0-9._]*(/[A-Za-z0-9_][-A-Za-z0-9._=]*)*$')
                  workloadIdentity:
                    description: Uses the cloud identity of the ServiceAccount `<cluster>-broker` instead of a Secret.
                    properties:
                      serviceAccountAnnotations:
                        additionalProperties:
                          type: string
                        description: Annotations of the ServiceAccount, such as `eks.amazonaws.com/role-arn`.
                        maxProperties: 16
                        type: object
                    type: object
                required:
                - url
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: set account for an az:// url, and only for that
                  rule: self.url.startsWith('az:') == has(self.account)
                - message: 'removing backup.dailyGenerations would delete backups: keep it, or set it to 0 first'
                  rule: '!has(oldSelf.backup) || !has(oldSelf.backup.dailyGenerations) || oldSelf.backup.dailyGenerations == 0 || (has(self.backup) && has(self.backup.dailyGenerations))'
                - message: 'removing backup.weeklyGenerations would delete backups: keep it, or set it to 0 first'
                  rule: '!has(oldSelf.backup) || !has(oldSelf.backup.weeklyGenerations) || oldSelf.backup.weeklyGenerations == 0 || (has(self.backup) && has(self.backup.weeklyGenerations))'
                - message: set either credentialsSecretName or workloadIdentity
                  rule: has(self.credentialsSecretName) != has(self.workloadIdentity)
                - message: 'has an unknown field: use only account, backup, caSecretName, cacheSize, credentialsSecretName, endpoint, region, url, workloadIdentity'
                  rule: 'size(dyn(self)) <= 1 + (has(dyn(self).account) ? 1 : 0) + (has(dyn(self).backup) ? 1 : 0) + (has(dyn(self).caSecretName) ? 1 : 0) + (has(dyn(self).cacheSize) ? 1 : 0) + (has(dyn(self).credentialsSecretName) ? 1 : 0) + (has(dyn(self).endpoint) ? 1 : 0) + (has(dyn(self).region) ? 1 : 0) + (has(dyn(self).workloadIdentity) ? 1 : 0)'
              tls:
                description: 'Not supported: set tls: true on the listener.'
                type: boolean
                x-kubernetes-validations:
                - message: 'tls is not supported here: set tls: true on the listener'
                  rule: self == false
              uathorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'uathorization is not supported here: use authorization'
                  rule: 'false'
              uthorization:
                description: 'Not supported: use authorization.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'uthorization is not supported here: use authorization'
                  rule: 'false'
            required:
            - listeners
            - nodePools
            type: object
            x-kubernetes-validations:
            - message: 'a broker''s node port (listener port plus broker ID) would exceed 32767: use a listener with a lower port, or with a port below 30000 to let Kubernetes choose'
              optionalOldSelf: true
              rule: self.listeners.all(l, !has(l.type) || l.type != 'nodePort' || l.port < 30000 || l.port > 32767 || self.nodePools.all(p, !('broker' in p.roles) || l.port + p.firstNodeId + p.replicas <= 32768)) || oldSelf.hasValue() && !oldSelf.value().listeners.all(l, !has(l.type) || l.type != 'nodePort' || l.port < 30000 || l.port > 32767 || oldSelf.value().nodePools.all(p, !('broker' in p.roles) || l.port + p.firstNodeId + p.replicas <= 32768))
            - message: 'the node ports (listener port plus broker ID) of two listeners overlap: use listeners whose ports are further apart'
              optionalOldSelf: true
              rule: self.listeners.all(a, !has(a.type) || a.type != 'nodePort' || a.port < 30000 || self.listeners.all(b, !has(b.type) || b.type != 'nodePort' || b.port <= a.port || b.port > 32767 || self.nodePools.all(p, !('broker' in p.roles) || self.nodePools.all(q, a.port + p.firstNodeId + p.replicas <= b.port + q.firstNodeId || b.port + q.firstNodeId + q.replicas <= a.port + p.firstNodeId || !('broker' in q.roles))))) || oldSelf.hasValue() && !oldSelf.value().listeners.all(a, !has(a.type) || a.type != 'nodePort' || a.port < 30000 || oldSelf.value().listeners.all(b, !has(b.type) || b.type != 'nodePort' || b.port <= a.port || b.port > 32767 || oldSelf.value().nodePools.all(p, !('broker' in p.roles) || oldSelf.value().nodePools.all(q, a.port + p.firstNodeId + p.replicas <= b.port + q.firstNodeId || b.port + q.firstNodeId + q.replicas <= a.port + p.firstNodeId || !('broker' in q.roles)))))
            - message: restoreFrom requires tieredStorage with a prefix for the new cluster
              rule: '!has(self.restoreFrom) || has(self.tieredStorage)'
            - message: 'a restored cluster needs a prefix of its own: choose a tieredStorage.url that does not overlap with restoreFrom.url'
              rule: '!has(self.restoreFrom) || !has(self.tieredStorage) || !((self.restoreFrom.url + ''/'').startsWith(self.tieredStorage.url + ''/'') || (self.tieredStorage.url + ''/'').startsWith(self.restoreFrom.url + ''/''))'
            - message: schemaRegistry.listener must be the name of one of the listeners
              rule: '!has(self.schemaRegistry) || !has(self.schemaRegistry.listener) || self.listeners.exists(l, l.name == self.schemaRegistry.listener)'
            - message: 'schemaRegistry uses the port 8081 and the name schema-registry: replace the listener that has either'
              rule: '!has(self.schemaRegistry) || self.listeners.all(l, l.port != 8081 && l.name != ''schema-registry'')'
            - message: 'schemaRegistry would receive passwords unencrypted: set schemaRegistry.listener to a listener without allowPlaintext'
              rule: '!has(self.schemaRegistry) || [has(self.schemaRegistry.listener) ? 0 : (self.listeners.exists(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication)) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication))[0].port : self.listeners.exists(l, (!has(l.type) || l.type == ''internal'')) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal''))[0].port : self.listeners.exists(l, has(l.authentication)) ? self.listeners.filter(l, has(l.authentication))[0].port : self.listeners[0].port)].all(port, self.listeners.all(l, !has(l.allowPlaintext) || !l.allowPlaintext || l.port != port && (!has(self.schemaRegistry.listener) || l.name != self.schemaRegistry.listener)))'
            - message: 'this change would move schemaRegistry to another listener and its authentication: set schemaRegistry.listener to the listener that it should use'
              rule: '!has(self.schemaRegistry) || has(self.schemaRegistry.listener) || !has(oldSelf.schemaRegistry) || has(oldSelf.schemaRegistry.listener) || (oldSelf.listeners.exists(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication)) ? oldSelf.listeners.filter(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication))[0].port : oldSelf.listeners.exists(l, (!has(l.type) || l.type == ''internal'')) ? oldSelf.listeners.filter(l, (!has(l.type) || l.type == ''internal''))[0].port : oldSelf.listeners.exists(l, has(l.authentication)) ? oldSelf.listeners.filter(l, has(l.authentication))[0].port : oldSelf.listeners[0].port) == (self.listeners.exists(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication)) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication))[0].port : self.listeners.exists(l, (!has(l.type) || l.type == ''internal'')) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal''))[0].port : self.listeners.exists(l, has(l.authentication)) ? self.listeners.filter(l, has(l.authentication))[0].port : self.listeners[0].port)'
            - message: restProxy.listener must be the name of one of the listeners
              rule: '!has(self.restProxy) || !has(self.restProxy.listener) || self.listeners.exists(l, l.name == self.restProxy.listener)'
            - message: 'restProxy uses the port 8082 and the name rest-proxy: replace the listener that has either'
              rule: '!has(self.restProxy) || self.listeners.all(l, l.port != 8082 && l.name != ''rest-proxy'')'
            - message: 'restProxy would receive passwords unencrypted: set restProxy.listener to a listener without allowPlaintext'
              rule: '!has(self.restProxy) || [has(self.restProxy.listener) ? 0 : (self.listeners.exists(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication)) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication))[0].port : self.listeners.exists(l, (!has(l.type) || l.type == ''internal'')) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal''))[0].port : self.listeners.exists(l, has(l.authentication)) ? self.listeners.filter(l, has(l.authentication))[0].port : self.listeners[0].port)].all(port, self.listeners.all(l, !has(l.allowPlaintext) || !l.allowPlaintext || l.port != port && (!has(self.restProxy.listener) || l.name != self.restProxy.listener)))'
            - message: 'this change would move restProxy to another listener and its authentication: set restProxy.listener to the listener that it should use'
              rule: '!has(self.restProxy) || has(self.restProxy.listener) || !has(oldSelf.restProxy) || has(oldSelf.restProxy.listener) || (oldSelf.listeners.exists(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication)) ? oldSelf.listeners.filter(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication))[0].port : oldSelf.listeners.exists(l, (!has(l.type) || l.type == ''internal'')) ? oldSelf.listeners.filter(l, (!has(l.type) || l.type == ''internal''))[0].port : oldSelf.listeners.exists(l, has(l.authentication)) ? oldSelf.listeners.filter(l, has(l.authentication))[0].port : oldSelf.listeners[0].port) == (self.listeners.exists(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication)) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal'') && has(l.authentication))[0].port : self.listeners.exists(l, (!has(l.type) || l.type == ''internal'')) ? self.listeners.filter(l, (!has(l.type) || l.type == ''internal''))[0].port : self.listeners.exists(l, has(l.authentication)) ? self.listeners.filter(l, has(l.authentication))[0].port : self.listeners[0].port)'
            - message: console.listener must name a listener with SCRAM authentication and TLS; for an oauth listener, use console.oidc
              rule: '!has(self.console) || !has(self.console.listener) || self.listeners.exists(l, l.name == self.console.listener && has(l.tls) && l.tls && has(l.authentication) && l.authentication.type in [''scram-sha-256'', ''scram-sha-512''])'
            - message: console.oidc.listener must name a listener with authentication type oauth
              rule: '!has(self.console) || !has(self.console.oidc) || self.listeners.exists(l, l.name == self.console.oidc.listener && has(l.tls) && l.tls && has(l.authentication) && l.authentication.type in [''oauth''])'
            - message: 'console uses the port 8083 and the name console: replace the listener that has either'
              rule: '!has(self.console) || self.listeners.all(l, l.port != 8083 && l.name != ''console'')'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the cluster.
            properties:
              balancing:
                description: The balance of the cluster, and the moves that would improve it.
                properties:
                  imbalance:
                    description: The largest deviation of a broker from the mean, in percent.
                    properties:
                      bytes:
                        description: By stored bytes.
                        format: int32
                        type: integer
                      leaders:
                        description: By number of preferred leaders.
                        format: int32
                        type: integer
                      replicas:
                        description: By number of replicas.
                        format: int32
                        type: integer
                      traffic:
                        description: By traffic. Absent until rates have been measured.
                        format: int32
                        type: integer
                    required:
                    - bytes
                    - leaders
                    - replicas
                    type: object
                  proposedBytes:
                    description: The approximate number of bytes that a rebalance would copy.
                    format: int64
                    type: integer
                  proposedMoves:
                    description: The number of partitions whose replicas or preferred leader a rebalance would change.
                    format: int32
                    type: integer
                required:
                - imbalance
                - proposedBytes
                - proposedMoves
                type: object
              brokers:
                description: The number of ready brokers and the total, such as `2/3`.
                type: string
              certificateExpires:
                description: The expiry time of the nodes' certificate, if any. The operator renews it after two thirds of its lifetime.
                type: string
              clusterId:
                description: The Kafka cluster ID, generated when the cluster is created.
                type: string
              conditions:
                default: []
                description: The cluster's conditions. `Ready` is always present; `Reconciling` and `Stalled` only while true. `Warning` reports problems with the bucket.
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
              console:
                description: The address of the console, once all brokers are configured to serve it.
                properties:
                  listener:
                    description: The listener whose TLS, authentication and `networkPolicy` apply.
                    type: string
                  url:
                    description: The base URL inside Kubernetes.
                    type: string
                required:
                - listener
                - url
                type: object
              criticalRacks:
                description: The racks whose loss would stop the controller quorum or `acks=all` writes. Lists at most five.
                items:
                  description: A rack whose loss the cluster would not survive.
                  properties:
                    name:
                      description: Name of the rack.
                      type: string
                    partitions:
                      description: The number of partitions that would reject `acks=all` writes.
                      format: int32
                      type: integer
                    stopsQuorum:
                      description: Whether the other racks have no majority of the voters.
                      type: boolean
                  required:
                  - name
                  - partitions
                  - stopsQuorum
                  type: object
                type: array
              defaultUserQuotas:
                description: The quotas that apply to users without their own.
                properties:
                  effective:
                    description: Each quota with its value or `unlimited`; absent until the brokers have reported them.
                    type: string
                  managed:
                    default: false
                    description: Whether the quotas come from `spec.defaultUserQuotas`. The operator does not change defaults that were set by other means.
                    type: boolean
                type: object
              extensions:
                description: '`Disabled` once the spec asks for that, and no tenant or link is left.'
                enum:
                - Enabled
                - Disabled
                type: string
              extensionsLevel:
                description: The level of `barnabas.extensions.version`, which the first tenant or link raises to 2.
                format: int32
                type: integer
              formatVersion:
                description: The level of `barnabas.format.version`. The controller raises it to 1.
                format: int32
                type: integer
              image:
                description: The desired broker image.
                type: string
              listeners:
                description: The address and exposure of each listener.
                items:
                  description: The address and exposure of a listener.
                  properties:
                    bootstrapServers:
                      description: The value for the clients' `bootstrap.servers`. Empty while the listener has no address.
                      type: string
                    certificateExpires:
                      description: The expiry time of the user-provided certificate served on this listener, from `certificate` or `spec.caSecretName`. The operator does not renew it. Absent if the operator issued all certificates.
                      type: string
                    name:
                      description: Name of the listener in the spec.
                      type: string
                    openTo:
                      description: 'The clients that the listener accepts: `everybody` (unauthenticated) with any limits, or KafkaUsers with its authentication type and any other principals that can authenticate.'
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
              metadataVersion:
                description: The cluster's `metadata.version`.
                properties:
                  available:
                    description: The highest version that all nodes support, if it is higher than the current one.
                    type: string
                  current:
                    description: The version in effect.
                    type: string
                required:
                - current
                type: object
              moves:
                description: The progress of replica moves. Absent if there are none.
                properties:
                  active:
                    description: The number of partitions being reassigned.
                    format: int32
                    type: integer
                  bytesLeft:
                    description: The number of bytes left to copy.
                    format: int64
                    type: integer
                  estimatedSeconds:
                    description: The estimated time until all moves are complete, in seconds.
                    format: int64
                    type: integer
                  pending:
                    description: The number of partitions waiting for reassignment.
                    format: int32
                    type: integer
                  startTime:
                    description: When the first move started.
                    format: date-time
                    type: string
                  throttle:
                    description: The current replication throttle, in bytes per second per broker and direction.
                    format: int64
                    type: integer
                required:
                - active
                - bytesLeft
                - pending
                type: object
              nodePools:
                description: The status of each node pool.
                items:
                  description: The status of a node pool.
                  properties:
                    diskSize:
                      description: The largest `storage.size` for which volumes were provisioned. Volumes cannot shrink.
                      type: string
                    disks:
                      description: The number of nodes that have a volume. While it is 0, the pool can be changed freely.
                      format: int32
                      type: integer
                    labelSelector:
                      description: The label selector of the pool's pods, in string form.
                      type: string
                    name:
                      description: Name of the pool. A removed pool is listed until its nodes are gone.
                      maxLength: 30
                      type: string
                    nodeIds:
                      description: The IDs of the pool's nodes.
                      items:
                        format: int32
                        type: integer
                      type: array
                    readyReplicas:
                      description: The number of ready nodes.
                      format: int32
                      type: integer
                    replicas:
                      description: The number of existing nodes.
                      format: int32
                      type: integer
                    roles:
                      description: The roles of the pool's nodes.
                      items:
                        description: A KRaft process role.
                        enum:
                        - broker
                        - controller
                        type: string
                      type: array
                    storageClass:
                      description: The StorageClass of the first node's PVC.
                      maxLength: 253
                      type: string
                    updatedReplicas:
                      description: The number of nodes that run the current spec.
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
                description: The status of each node, ordered by ID.
                items:
                  description: The status of a node.
                  properties:
                    id:
                      description: The Kafka node ID.
                      format: int32
                      type: integer
                    partitionsLeft:
                      description: The number of partitions that still have a replica on the node. Set only while the node is drained or removed.
                      format: int32
                      type: integer
                    pod:
                      description: Name of the node's pod.
                      type: string
                    rack:
                      description: The node's rack. Absent if unknown or unset.
                      type: string
                    restart:
                      description: The reason for a pending restart, if any.
                      type: string
                    state:
                      description: The node's current lifecycle state.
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
                description: The `metadata.generation` that this status reflects.
                format: int64
                type: integer
              operatorVersion:
                description: The release of the operator that wrote this status. Absent up to 0.4.
                type: string
              partitions:
                description: Partition health. Absent while the brokers are unreachable.
                properties:
                  offline:
                    description: The number of partitions without a leader.
                    format: int32
                    type: integer
                  total:
                    description: The number of partitions, including those of internal topics.
                    format: int32
                    type: integer
                  underMinIsr:
                    description: The number of partitions whose ISR is smaller than `min.insync.replicas`. They reject writes with `acks=all`.
                    format: int32
                    type: integer
                  underReplicated:
                    description: The number of partitions with out-of-sync replicas.
                    format: int32
                    type: integer
                required:
                - offline
                - total
                - underMinIsr
                - underReplicated
                type: object
              plan:
                description: The disruptive actions that are pending or in progress. Absent if there are none.
                properties:
                  actions:
                    description: The remaining actions, in order.
                    items:
                      description: One action of a plan.
                      properties:
                        bytes:
                          description: The approximate number of bytes to copy.
                          format: int64
                          type: integer
                        nodes:
                          description: The IDs of the affected nodes.
                          items:
                            format: int32
                            type: integer
                          type: array
                        partitions:
                          description: The number of affected partitions.
                          format: int32
                          type: integer
                        reason:
                          description: Why the action is needed.
                          type: string
                        type:
                          description: The kind of action.
                          enum:
                          - AddNodes
                          - Reconfigure
                          - Restart
                          - MoveReplicas
                          - MoveLeaders
                          - ChangeVoters
                          - RemoveNodes
                          - RebuildBroker
                          - UpgradeMetadataVersion
                          - StopNodes
                          type: string
                      required:
                      - reason
                      - type
                      type: object
                    type: array
                  heldBy:
                    description: 'Why the plan is on hold: `Paused`, `AwaitingApproval` or `OutsideMaintenanceWindow`.'
                    type: string
                  id:
                    description: Identifies the plan for approval. It stays the same while the plan runs.
                    type: string
                  nextWindowTime:
                    description: When the next maintenance window opens, if the plan is waiting for it.
                    format: date-time
                    type: string
                required:
                - actions
                - id
                type: object
              quorum:
                description: The status of the controller quorum. `leaderId` is absent while no active controller is reachable.
                properties:
                  lagging:
                    description: The node IDs of voters whose metadata log is lagging.
                    items:
                      format: int32
                      type: integer
                    type: array
                  leaderId:
                    description: The node ID of the active controller.
                    format: int32
                    type: integer
                  voters:
                    description: The node IDs of the last known voters.
                    items:
                      format: int32
                      type: integer
                    type: array
                required:
                - voters
                type: object
              quorumFormed:
                default: false
                description: Whether the controller quorum has been bootstrapped. From then on, a controller with an empty volume joins the existing quorum instead of starting as a voter without metadata.
                type: boolean
              restProxy:
                description: The address of the REST proxy, once all brokers are configured to serve it.
                properties:
                  listener:
                    description: The listener whose TLS, authentication and `networkPolicy` apply.
                    type: string
                  url:
                    description: The base URL inside Kubernetes.
                    type: string
                required:
                - listener
                - url
                type: object
              restore:
                description: The progress of `restoreFrom`, once its backup has passed the check.
                properties:
                  backupTime:
                    description: The recovery point of that backup.
                    format: date-time
                    type: string
                  generation:
                    description: The number of the backup that is restored.
                    format: int64
                    type: integer
                  includesCredentials:
                    description: Whether credentials and CA keys are restored, which requires the backup's key.
                    type: boolean
                  phase:
                    description: 'The stage: `Restoring`, `ReconcilingUsers`, `Copying` (clients are served, but the source is still needed), `Independent`, or `Refused` if the volumes already had topics.'
                    enum:
                    - Restoring
                    - ReconcilingUsers
                    - Copying
                    - Independent
                    - Refused
                    type: string
                required:
                - phase
                type: object
              rollout:
                description: The progress of the current rollout, or the report of the last one.
                properties:
                  canary:
                    description: The node ID of the canary.
                    format: int32
                    type: integer
                  durationSeconds:
                    description: How long the rollout took. Absent until it ends.
                    format: int64
                    type: integer
                  failedProbes:
                    description: The number of probes that failed.
                    format: int64
                    type: integer
                  longestWaitMilliseconds:
                    description: The longest time that a probe waited for its record, in milliseconds.
                    format: int64
                    type: integer
                  message:
                    description: Why the rollout failed, if it did.
                    type: string
                  phase:
                    description: The stage of the rollout, or its outcome.
                    enum:
                    - Canary
                    - Soaking
                    - Progressing
                    - Succeeded
                    - RollingBack
                    - RolledBack
                    - Failed
                    type: string
                  probes:
                    description: The number of probes, each a produce and a fetch through one broker.
                    format: int64
                    type: integer
                  revision:
                    description: Identifies the settings being rolled out.
                    type: string
                  startTime:
                    description: When the rollout started.
                    format: date-time
                    type: string
                required:
                - failedProbes
                - longestWaitMilliseconds
                - phase
                - probes
                - revision
                - startTime
                type: object
              schemaRegistry:
                description: The address of the Schema Registry, once all brokers are configured to serve it.
                properties:
                  listener:
                    description: The listener whose TLS, authentication and `networkPolicy` apply.
                    type: string
                  url:
                    description: The base URL inside Kubernetes.
                    type: string
                required:
                - listener
                - url
                type: object
              tieredStorage:
                description: The bucket in use, and the last backup.
                properties:
                  lastBackup:
                    description: The last complete backup. Absent until there is one.
                    properties:
                      generation:
                        description: The number of the backup, for `restoreFrom.generation`.
                        format: int64
                        type: integer
                      includesCredentials:
                        description: Whether the backup includes credentials and CA keys, which requires an encryption key.
                        type: boolean
                      time:
                        description: 'The recovery point: the backup has all records that were committed before this time.'
                        format: date-time
                        type: string
                    required:
                    - generation
                    - includesCredentials
                    - time
                    type: object
                  lastPartialBackup:
                    description: The newest backup, if it is partial.
                    properties:
                      generation:
                        description: The number of the backup, for `restoreFrom.generation`.
                        format: int64
                        type: integer
                      staleCount:
                        description: The number of stale partitions.
                        format: int64
                        type: integer
                      stalePartitions:
                        description: Up to 10 of the stale partitions.
                        items:
                          type: string
                        type: array
                      time:
                        description: The recovery point of the partitions that are not stale.
                        format: date-time
                        type: string
                    required:
                    - generation
                    - staleCount
                    - stalePartitions
                    - time
                    type: object
                  lastVerified:
                    description: The last time that the brokers read back a sample of a backup and knew of no damage.
                    properties:
                      generation:
                        description: The number of the backup that was sampled.
                        format: int64
                        type: integer
                      time:
                        description: The time of the check.
                        format: date-time
                        type: string
                    required:
                    - generation
                    - time
                    type: object
                  url:
                    description: The bucket and prefix that passed the check and that the brokers are configured with.
                    maxLength: 512
                    type: string
                type: object
              uncleanElections:
                description: Whether a topic allowed unclean leader elections when the brokers last responded. If so, the operator restarts no broker while it cannot see the ISRs.
                type: boolean
            type: object
        required:
        - spec
        title: KafkaCluster
        type: object
        x-kubernetes-validations:
        - message: 'the name becomes part of Service names: use at most 40 lower-case letters, digits and ''-'', starting with a letter'
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 40
        - message: 'the cluster name and a pool name form pod names and must not exceed 51 characters together: shorten one of them'
          rule: self.spec.nodePools.all(p, size(self.metadata.name) + size(p.name) <= 51)
        - message: 'a pool cannot take over the node IDs of a pool that it replaces, because both run until the replicas have moved: set its firstNodeId above the IDs of all old and new pools'
          rule: oldSelf.spec.nodePools.all(o, o.replicas == 0 || self.spec.nodePools.exists(n, n.name == o.name && n.replicas > 0) || self.spec.nodePools.all(n, n.replicas == 0 || n.firstNodeId + n.replicas <= o.firstNodeId || o.firstNodeId + o.replicas <= n.firstNodeId) || !(!has(oldSelf.status) || !has(oldSelf.status.nodePools) || oldSelf.status.nodePools.exists(s, s.name == o.name && (!has(s.disks) || s.disks > 0)) || ('controller' in o.roles && (!has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed))))
        - message: 'a controller pool cannot be removed before the quorum has formed: wait until the cluster is ready, or delete it'
          rule: (has(oldSelf.status) && has(oldSelf.status.quorumFormed) && oldSelf.status.quorumFormed) || oldSelf.spec.nodePools.all(o, !('controller' in o.roles) || self.spec.nodePools.exists(n, n.name == o.name))
        - message: 'roles cannot change: restore them, or create another pool'
          rule: oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, n.name != o.name || (o.roles.all(r, r in n.roles) && n.roles.all(r, r in o.roles))) || !(!has(oldSelf.status) || !has(oldSelf.status.nodePools) || oldSelf.status.nodePools.exists(s, s.name == o.name && (!has(s.disks) || s.disks > 0)) || ('controller' in o.roles && (!has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed))))
        - message: 'firstNodeId cannot change: node IDs are permanent. Restore it'
          rule: oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, n.name != o.name || o.firstNodeId == n.firstNodeId) || !(!has(oldSelf.status) || !has(oldSelf.status.nodePools) || oldSelf.status.nodePools.exists(s, s.name == o.name && (!has(s.disks) || s.disks > 0)) || ('controller' in o.roles && (!has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed))))
        - message: 'the storage class of existing volumes cannot change: restore it, or replace the pool with one that has another name and firstNodeId'
          rule: oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, n.name != o.name || (has(o.storage.class) == has(n.storage.class) && (!has(o.storage.class) || o.storage.class == n.storage.class))) || (has(oldSelf.status) && has(oldSelf.status.nodePools) && oldSelf.status.nodePools.exists(s, s.name == o.name && has(s.disks) && (s.disks == 0 || s.disks < size(s.nodeIds) || has(s.storageClass) && self.spec.nodePools.exists(n, n.name == o.name && (!has(n.storage.class) || n.storage.class == s.storageClass))))))
        - message: 'a listener''s networkPolicy is not enforced with networkPolicy: Unmanaged: remove one of the two settings'
          rule: '!has(self.spec.networkPolicy) || self.spec.networkPolicy == ''Managed'' || self.spec.listeners.all(l, !has(l.networkPolicy))'
        - message: 'caSecretName (or authority) requires a listener with tls: true: add one, or remove the field'
          rule: '!(has(self.spec.caSecretName) || has(self.spec.authority)) || self.spec.listeners.exists(l, has(l.tls) && l.tls)'
        - message: 'caSecretName and its deprecated alias authority differ: remove authority'
          rule: '!has(self.spec.caSecretName) || !has(self.spec.authority) || self.spec.caSecretName == self.spec.authority'
        - message: 'layout cannot change, because it names the volumes and addresses: restore it'
          rule: (has(self.spec.layout) && self.spec.layout == 'Strimzi') == (has(oldSelf.spec.layout) && oldSelf.spec.layout == 'Strimzi') || (has(oldSelf.status) && has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.reason == 'LayoutMismatch'))
        - message: 'storage.volumeId cannot change, because it names the PVCs: restore it'
          rule: 'self.spec.nodePools.all(n, oldSelf.spec.nodePools.all(o, o.name != n.name || (has(o.storage.volumeId) ? o.storage.volumeId : -1) == (has(n.storage.volumeId) ? n.storage.volumeId : -1))) || (has(oldSelf.status) && has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.reason == ''LayoutMismatch''))'
        - message: 'storage.volumeId requires layout: Strimzi'
          rule: (has(self.spec.layout) && self.spec.layout == 'Strimzi') || self.spec.nodePools.all(p, !has(p.storage.volumeId))
        - message: 'authorization requires layout: Strimzi. Otherwise the acls of KafkaUsers apply on every listener with authentication'
          rule: (has(self.spec.layout) && self.spec.layout == 'Strimzi') || !has(self.spec.authorization)
        - message: 'a restore needs an authorizer to revoke restored access: set authorization.type to simple'
          rule: '!has(self.spec.restoreFrom) || !has(self.spec.authorization) || self.spec.authorization.type != ''none'''
        - message: 'adoption requires layout: Strimzi and clusterId'
          rule: '!has(self.spec.adoption) || (has(self.spec.layout) && self.spec.layout == ''Strimzi'') && has(self.spec.clusterId)'
        - message: confirm the adoption before you set any of authority, caSecretName, console, defaultUserQuotas, extensions, formatVersion, hibernate, metadataVersion, restProxy, restoreFrom, schemaRegistry, tieredStorage
          rule: '!has(self.spec.adoption) || !has(self.spec.authority) && !has(self.spec.caSecretName) && !has(self.spec.console) && !has(self.spec.defaultUserQuotas) && !has(self.spec.extensions) && !has(self.spec.formatVersion) && !(has(self.spec.hibernate) && self.spec.hibernate) && !has(self.spec.metadataVersion) && !has(self.spec.restProxy) && !has(self.spec.restoreFrom) && !has(self.spec.schemaRegistry) && !has(self.spec.tieredStorage)'
        - message: adoption cannot be added to an existing cluster
          rule: '!has(self.spec.adoption) || has(oldSelf.spec.adoption) || (has(oldSelf.status) && has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.reason == ''LayoutMismatch''))'
        - message: keep adoption until barnabas adopt strimzi --confirm removes it
          rule: has(self.spec.adoption) || !has(oldSelf.spec.adoption) || size(oldSelf.spec.adoption.foreignNodes) == 0 && has(oldSelf.spec.adoption.confirmed) && oldSelf.spec.adoption.confirmed
        - message: 'the nodes, listeners and authorization must stay those of Strimzi: confirm the adoption first, or go back'
          rule: '!has(self.spec.adoption) || !has(oldSelf.spec.adoption) || size(self.spec.listeners) == size(oldSelf.spec.listeners) && self.spec.listeners.all(n, oldSelf.spec.listeners.exists(o, o.port == n.port)) && size(self.spec.nodePools) == size(oldSelf.spec.nodePools) && self.spec.nodePools.all(n, oldSelf.spec.nodePools.exists(o, o.name == n.name && o.replicas == n.replicas && o.firstNodeId == n.firstNodeId)) && (has(self.spec.authorization) ? has(oldSelf.spec.authorization) && self.spec.authorization == oldSelf.spec.authorization : !has(oldSelf.spec.authorization))'
        - message: 'tieredStorage cannot be removed and its url cannot change, because the bucket may hold the only copy of records: to move, restore into a new cluster'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.tieredStorage) || !has(oldSelf.status.tieredStorage.url) || !has(oldSelf.spec.tieredStorage) || (has(self.spec.tieredStorage) && (self.spec.tieredStorage.url == oldSelf.status.tieredStorage.url || self.spec.tieredStorage.url == oldSelf.spec.tieredStorage.url))'
        - message: 'restoreFrom cannot be added to a cluster that has started: create a new KafkaCluster'
          rule: '!has(self.spec.restoreFrom) || has(oldSelf.spec.restoreFrom) || !has(oldSelf.status) || !has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed'
        - message: 'the restore has started: its url and generation cannot change, and restoreFrom can be removed once status.restore.phase is Independent'
          rule: '!has(oldSelf.spec.restoreFrom) || !has(oldSelf.status) || !has(oldSelf.status.restore) || (has(self.spec.restoreFrom) ? self.spec.restoreFrom.url == oldSelf.spec.restoreFrom.url && (has(self.spec.restoreFrom.generation) ? self.spec.restoreFrom.generation : 0) == (has(oldSelf.spec.restoreFrom.generation) ? oldSelf.spec.restoreFrom.generation : 0) : oldSelf.status.restore.phase in [''Independent'', ''Refused''])'
    served: true
    storage: true
    subresources:
      status: {}
