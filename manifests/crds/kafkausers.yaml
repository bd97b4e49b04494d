apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kafkausers.kafka.barnabas.dev
spec:
  group: kafka.barnabas.dev
  names:
    categories:
    - barnabas
    kind: KafkaUser
    plural: kafkausers
    shortNames:
    - kus
    singular: kafkauser
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the user is as the spec says
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The KafkaCluster that it belongs to
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: Its name in Kafka
      jsonPath: .status.userName
      name: User
      type: string
    - description: How it says who it is
      jsonPath: .spec.authentication.type
      name: Authentication
      type: string
    - description: The Secret with what its clients need
      jsonPath: .status.secretName
      name: Secret
      type: string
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
        description: 'A user of a KafkaCluster: how it authenticates, what it may do, and how much it may use. A Secret of the same name has what its clients need.'
        properties:
          spec:
            description: A user of a Kafka cluster.
            properties:
              acls:
                description: 'What the user may do. It can do nothing else: ACLs that others give this user are taken away.'
                items:
                  description: 'Operations that a user may do to resources, or may not. For topics, groups and transactional ids there is a short form: `{topics: [orders-*], operations: [Read]}`. A name that ends with `*` stands for all that begin so, `*` alone for all.'
                  properties:
                    groups:
                      description: Names of consumer groups.
                      items:
                        maxLength: 255
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                      x-kubernetes-validations:
                      - message: 'a ''*'' is for all names that begin so: move it to the end, or set resource for a name that has one'
                        rule: self.all(n, n.matches('^[^*]*[*]?$'))
                    host:
                      description: The IP address that the client has to have, by default any.
                      maxLength: 45
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'host is one IP address: Kafka compares neither names of hosts nor ranges. Correct it, or leave it out'
                        rule: self == '*' || self.matches('^[0-9]{1,3}([.][0-9]{1,3}){3}$') || self.matches('^[0-9a-fA-F]*:[0-9a-fA-F:.]+$')
                    operations:
                      description: What is done. `Read`, `Write`, `Delete` and `Alter` include `Describe`.
                      items:
                        description: 'What is done (Kafka''s `AclOperation`). `ClusterAction` is missing: whoever has it can act as any user.'
                        enum:
                        - All
                        - Read
                        - Write
                        - Create
                        - Delete
                        - Alter
                        - Describe
                        - DescribeConfigs
                        - AlterConfigs
                        - IdempotentWrite
                        - CreateTokens
                        - DescribeTokens
                        type: string
                      maxItems: 12
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    permission:
                      description: Whether something is allowed.
                      enum:
                      - Allow
                      - Deny
                      type: string
                    resource:
                      description: 'The whole form: one resource of any kind, with its exact name.'
                      properties:
                        name:
                          description: Its name, or how names begin. A literal `*` stands for all.
                          maxLength: 255
                          minLength: 1
                          type: string
                        pattern:
                          description: How names are compared.
                          enum:
                          - Literal
                          - Prefixed
                          type: string
                        patternType:
                          description: Use `pattern` instead. Strimzi's field is declared so that a value that differs from `pattern` is rejected, not dropped.
                          maxLength: 16
                          type: string
                        type:
                          description: The kind of resource.
                          enum:
                          - Topic
                          - Group
                          - TransactionalId
                          - Cluster
                          - DelegationToken
                          - User
                          type: string
                      required:
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: 'a resource needs its name, and the cluster has none: set name, or remove it'
                        rule: has(self.name) != (self.type == 'Cluster')
                      - message: 'there is only one cluster: remove pattern'
                        rule: self.type != 'Cluster' || !has(self.pattern) || self.pattern == 'Literal'
                      - message: 'patternType is Strimzi''s field: replace it with pattern: Prefixed or pattern: Literal'
                        rule: '!has(self.patternType) || self.patternType == (has(self.pattern) && self.pattern == ''Prefixed'' ? ''prefix'' : ''literal'')'
                    topics:
                      description: Names of topics.
                      items:
                        maxLength: 250
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                      x-kubernetes-validations:
                      - message: 'names of topics have letters, digits, ''.'', ''_'' and ''-'', and a ''*'' only at the end, as in orders-*, for all that begin so: correct the name'
                        rule: self.all(n, n.matches('^[a-zA-Z0-9._-]*[*]?$'))
                    transactionalIds:
                      description: Transactional ids of producers.
                      items:
                        maxLength: 255
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                      x-kubernetes-validations:
                      - message: 'a ''*'' is for all names that begin so: move it to the end, or set resource for a name that has one'
                        rule: self.all(n, n.matches('^[^*]*[*]?$'))
                    type:
                      description: 'Use `permission` instead. Strimzi''s field is declared so that `type: deny` is rejected, not dropped. `type: allow` has no effect.'
                      maxLength: 16
                      type: string
                  required:
                  - operations
                  type: object
                  x-kubernetes-validations:
                  - message: 'the ACL names nothing that it is for: set topics, groups, transactionalIds or resource'
                    rule: has(self.topics) || has(self.groups) || has(self.transactionalIds) || has(self.resource)
                  - message: 'topics have the operations All, Read, Write, Create, Delete, Alter, Describe, DescribeConfigs and AlterConfigs: move others to an ACL of their own'
                    rule: '!has(self.topics) || self.operations.all(o, o in [''All'', ''Read'', ''Write'', ''Create'', ''Delete'', ''Alter'', ''Describe'', ''DescribeConfigs'', ''AlterConfigs''])'
                  - message: 'groups have the operations All, Read, Delete, Describe, DescribeConfigs and AlterConfigs: move others to an ACL of their own'
                    rule: '!has(self.groups) || self.operations.all(o, o in [''All'', ''Read'', ''Delete'', ''Describe'', ''DescribeConfigs'', ''AlterConfigs''])'
                  - message: 'transactionalIds have the operations All, Write and Describe: move others to an ACL of their own'
                    rule: '!has(self.transactionalIds) || self.operations.all(o, o in [''All'', ''Write'', ''Describe''])'
                  - message: 'the cluster has the operations All, Create, Alter, Describe, DescribeConfigs, AlterConfigs and IdempotentWrite: move others to an ACL of their own'
                    rule: '!has(self.resource) || self.resource.type != ''Cluster'' || self.operations.all(o, o in [''All'', ''Create'', ''Alter'', ''Describe'', ''DescribeConfigs'', ''AlterConfigs'', ''IdempotentWrite''])'
                  - message: 'type is Strimzi''s field: replace it with permission: Deny or permission: Allow'
                    rule: '!has(self.type) || self.type in [''allow'', ''Allow''] || (self.type in [''deny'', ''Deny''] && has(self.permission) && self.permission == ''Deny'')'
                maxItems: 64
                type: array
              authentication:
                description: How the user says who it is.
                properties:
                  passwordFrom:
                    description: The password, if it is not to be generated. A change of this Secret is noticed within a minute.
                    properties:
                      key:
                        default: password
                        description: The key with the password, by default `password`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      name:
                        description: Name of the Secret.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  rotation:
                    description: 'When the operator replaces the password that it made, by default never. With `passwordFrom` you replace it: then only `overlapHours` can be set, and without `rotation` the old password is refused at once.'
                    properties:
                      everyDays:
                        description: Days after which there is a new password.
                        maximum: 3650.0
                        minimum: 1.0
                        type: integer
                      overlapHours:
                        description: Hours for which the old password stays valid, by default 24.
                        maximum: 720.0
                        minimum: 1.0
                        type: integer
                      request:
                        description: Any number. When it is set or changed, there is a new password at once.
                        format: int64
                        type: integer
                    type: object
                    x-kubernetes-validations:
                    - message: 'two passwords are valid at a time, not three: lower overlapHours, or raise everyDays'
                      rule: '!has(self.everyDays) || !has(self.overlapHours) || self.overlapHours <= self.everyDays * 24'
                  serviceAccounts:
                    description: The ServiceAccounts of this namespace that the KafkaUser is for, with `service-account`. Each of them has the same rights and quotas. By default it is the one with the name of the user.
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - message: 'write only names of ServiceAccounts, such as orders-app: they are in the namespace of the KafkaUser'
                      rule: self.all(s, s.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'))
                  type:
                    description: '`scram-sha-512` or `scram-sha-256`: by a password. `tls`: by a certificate that the operator makes. `tls-external`: by a certificate that somebody else makes. `service-account`: by a token that Kubernetes gives the pods of a ServiceAccount. The KafkaCluster needs a listener with the same authentication, `tls` for both kinds of certificates.'
                    enum:
                    - scram-sha-512
                    - scram-sha-256
                    - tls
                    - tls-external
                    - service-account
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: 'passwordFrom is for users with a password: remove it, or set type: scram-sha-512'
                  rule: '!has(self.passwordFrom) || self.type.startsWith(''scram-'')'
                - message: 'rotation is for users with a password: remove it, or set type: scram-sha-512'
                  rule: '!has(self.rotation) || self.type.startsWith(''scram-'')'
                - message: 'you replace the password of passwordFrom yourself: remove everyDays and request from rotation. overlapHours says how long the old one stays valid'
                  rule: '!has(self.rotation) || !has(self.passwordFrom) || !(has(self.rotation.everyDays) || has(self.rotation.request))'
                - message: 'rotation does not say when: set everyDays or request'
                  rule: '!has(self.rotation) || has(self.passwordFrom) || has(self.rotation.everyDays) || has(self.rotation.request)'
                - message: 'serviceAccounts is for users that show the token of a ServiceAccount: remove it, or create a KafkaUser with type: service-account'
                  rule: '!has(self.serviceAccounts) || self.type == ''service-account'''
              clusterRef:
                description: The KafkaCluster that the user belongs to. Cannot change.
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
                - message: 'clusterRef cannot change: a user does not move. Restore it, or create another KafkaUser'
                  rule: self == oldSelf
              groupConfigs:
                additionalProperties:
                  additionalProperties:
                    x-kubernetes-int-or-string: true
                  maxProperties: 32
                  type: object
                  x-kubernetes-validations:
                  - message: 'a config is not a group config that this version knows: correct or remove the name'
                    messageExpression: self.filter(k, !(k in ['consumer.assignment.interval.ms','consumer.heartbeat.interval.ms','consumer.session.timeout.ms','share.assignment.interval.ms','share.auto.offset.reset','share.delivery.count.limit','share.heartbeat.interval.ms','share.isolation.level','share.partition.max.record.locks','share.record.lock.duration.ms','share.renew.acknowledge.enable','share.session.timeout.ms','streams.assignment.interval.ms','streams.heartbeat.interval.ms','streams.initial.rebalance.delay.ms','streams.num.standby.replicas','streams.session.timeout.ms']))[0] + (' is not a group config that this version knows:' + ' correct or remove the name')
                    rule: self.all(k, k in ['consumer.assignment.interval.ms','consumer.heartbeat.interval.ms','consumer.session.timeout.ms','share.assignment.interval.ms','share.auto.offset.reset','share.delivery.count.limit','share.heartbeat.interval.ms','share.isolation.level','share.partition.max.record.locks','share.record.lock.duration.ms','share.renew.acknowledge.enable','share.session.timeout.ms','streams.assignment.interval.ms','streams.heartbeat.interval.ms','streams.initial.rebalance.delay.ms','streams.num.standby.replicas','streams.session.timeout.ms'])
                  - message: a config must be a whole number within its bounds
                    messageExpression: ([[['consumer.assignment.interval.ms','0','2147483647'],['share.assignment.interval.ms','0','2147483647'],['streams.assignment.interval.ms','0','2147483647'],['streams.initial.rebalance.delay.ms','0','2147483647'],['streams.num.standby.replicas','0','2147483647'],['share.delivery.count.limit','2','2147483647'],['share.partition.max.record.locks','100','2147483647'],['share.record.lock.duration.ms','1000','2147483647']].filter(p, p[0] in self && (int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2])))[0]].map(p, p[0] + ' must be a whole number from ' + p[1] + ' to ' + p[2])[0])
                    rule: (![['consumer.assignment.interval.ms','0','2147483647'],['share.assignment.interval.ms','0','2147483647'],['streams.assignment.interval.ms','0','2147483647'],['streams.initial.rebalance.delay.ms','0','2147483647'],['streams.num.standby.replicas','0','2147483647'],['share.delivery.count.limit','2','2147483647'],['share.partition.max.record.locks','100','2147483647'],['share.record.lock.duration.ms','1000','2147483647']].exists(p, p[0] in self && (int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))))
                  - message: a config must be a whole number from 1 to 2147483647
                    messageExpression: self.filter(k, !(!(k in ['consumer.heartbeat.interval.ms','consumer.session.timeout.ms','share.heartbeat.interval.ms','share.session.timeout.ms','streams.heartbeat.interval.ms','streams.session.timeout.ms']) || (int(self[k]) >= 1 && int(self[k]) <= 2147483647)))[0] + (' must be a whole number from 1 to 2147483647')
                    rule: self.all(k, !(k in ['consumer.heartbeat.interval.ms','consumer.session.timeout.ms','share.heartbeat.interval.ms','share.session.timeout.ms','streams.heartbeat.interval.ms','streams.session.timeout.ms']) || (int(self[k]) >= 1 && int(self[k]) <= 2147483647))
                  - message: share.renew.acknowledge.enable must be the word 'true' or 'false', quoted
                    rule: '!(''share.renew.acknowledge.enable'' in self) || (self[''share.renew.acknowledge.enable''] in [''true'', ''false''])'
                  - message: 'share.isolation.level must be one of: read_committed | read_uncommitted'
                    rule: '!(''share.isolation.level'' in self) || (self[''share.isolation.level''] in [''read_committed'',''read_uncommitted''])'
                description: Configs of consumer groups, share groups and streams groups, by the id of the group. `acls` must let the user `Read` the group. What is not here has the broker's default, and is set back to it.
                maxProperties: 16
                type: object
                x-kubernetes-validations:
                - message: 'configs are for one group each: name it by its whole id, without *'
                  rule: self.all(g, size(g) > 0 && size(g) < 256 && !g.endsWith('*'))
              quotas:
                description: How much the user may use, on each broker. By default there is no limit of its own.
                properties:
                  consumerByteRate:
                    description: Bytes per second that it may consume.
                    format: int64
                    minimum: 1.0
                    type: integer
                  controllerMutationRate:
                    description: Partitions per second that it may create or delete.
                    maximum: 1000000.0
                    minimum: 1.0
                    type: integer
                  producerByteRate:
                    description: Bytes per second that it may produce.
                    format: int64
                    minimum: 1.0
                    type: integer
                  requestPercentage:
                    description: Time of the broker's threads that its requests may take, in percent of one thread.
                    maximum: 1000000.0
                    minimum: 1.0
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: 'quotas names no limit: set one, or leave quotas out'
                  rule: has(self.producerByteRate) || has(self.consumerByteRate) || has(self.requestPercentage) || has(self.controllerMutationRate)
              userName:
                description: The user's name in Kafka, by default the resource's own name. With `tls-external` it is the subject of the certificate, as the broker shows it. With `service-account` it is the name of a ServiceAccount in the same namespace, unless `authentication.serviceAccounts` names several. If the KafkaCluster is in another namespace, the name in Kafka begins with this one, as in `shop.app`. Cannot change.
                maxLength: 255
                minLength: 1
                pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                type: string
                x-kubernetes-validations:
                - message: '''*'' is everybody and ANONYMOUS is every client without authentication: choose another name'
                  rule: '!(self in [''*'', ''ANONYMOUS''])'
                - message: 'the brokers call a certificate that has nothing but a CN by this name alone: leave out CN='
                  rule: '!self.matches(''^CN=[a-zA-Z0-9._-]+$'')'
                - message: 'Kubernetes names its ServiceAccounts so: set authentication.type to service-account, and userName to the name of the ServiceAccount'
                  rule: '!self.startsWith(''system:'')'
            required:
            - authentication
            - clusterRef
            type: object
            x-kubernetes-validations:
            - message: 'userName may have letters, digits, ''.'', ''_'' and ''-'': only with authentication tls-external it may be the subject of a certificate, such as CN=app,O=Example'
              rule: '!has(self.userName) || self.authentication.type == ''tls-external'' || self.userName.matches(''^[a-zA-Z0-9._-]+$'')'
            - message: 'a certificate of somebody else could have the name of another tenant''s user: use authentication tls, or remove clusterRef.namespace if the KafkaCluster is in this namespace'
              rule: '!has(self.clusterRef.__namespace__) || self.authentication.type != ''tls-external'''
            - message: 'authentication.serviceAccounts names all that the KafkaUser is for: remove userName'
              rule: '!has(self.authentication.serviceAccounts) || !has(self.userName)'
            - message: 'a KafkaUser has at most 1000 ACLs, one for each name, operation and ServiceAccount: use prefixes such as orders-*'
              rule: '!has(self.acls) || self.acls.map(a, size(a.operations) * ((has(a.topics) ? size(a.topics) : 0) + (has(a.groups) ? size(a.groups) : 0) + (has(a.transactionalIds) ? size(a.transactionalIds) : 0) + (has(a.resource) ? 1 : 0))).sum() * (has(self.authentication.serviceAccounts) ? size(self.authentication.serviceAccounts) : 1) <= 1000'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: What the operator knows about a user. Nothing of it is secret.
            properties:
              certificateExpires:
                description: When the certificate in the Secret ends, if there is one. The operator replaces it four months before.
                type: string
              conditions:
                default: []
                description: '`Ready`; `Reconciling`, `Stalled` and `Warning` while they are true.'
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
                  acls:
                    description: One line for each item of `spec.acls`, truncated to 512 characters.
                    items:
                      type: string
                    maxItems: 64
                    type: array
                  quotas:
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                    description: 'Every quota: an integer, or `unlimited` if the user has none of its own.'
                    maxProperties: 16
                    type: object
                type: object
              groups:
                description: The groups whose configs the operator looks after, for the same reason.
                items:
                  type: string
                type: array
              observedGeneration:
                description: The generation of the spec that this status is about.
                format: int64
                type: integer
              secretName:
                description: The Secret, in the same namespace, with what clients need to connect.
                type: string
              serviceAccounts:
                description: The ServiceAccounts that have rights through this resource, if it names several. The operator takes back what it finds here and not in the spec.
                items:
                  type: string
                type: array
              userName:
                description: The user's name in Kafka. Of several ServiceAccounts it is the first one's.
                type: string
            type: object
        required:
        - spec
        title: KafkaUser
        type: object
        x-kubernetes-validations:
        - message: 'userName cannot change: clients would lose their rights. Restore it, or create another KafkaUser'
          rule: 'has(self.spec.authentication.serviceAccounts) || has(oldSelf.spec.authentication.serviceAccounts) || (has(self.spec.userName) ? self.spec.userName : self.metadata.name) == (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name)'
        - message: 'the ServiceAccount that the KafkaUser was for would lose its rights: add it to authentication.serviceAccounts. A later change can remove it'
          rule: '!has(self.spec.authentication.serviceAccounts) || has(oldSelf.spec.authentication.serviceAccounts) || (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name) in self.spec.authentication.serviceAccounts'
        - message: 'without authentication.serviceAccounts the KafkaUser is for the ServiceAccount userName, by default the one of its own name: set userName to one of the list'
          rule: 'has(self.spec.authentication.serviceAccounts) || !has(oldSelf.spec.authentication.serviceAccounts) || (has(self.spec.userName) ? self.spec.userName : self.metadata.name) in oldSelf.spec.authentication.serviceAccounts'
        - message: 'a ServiceAccount has another name in Kafka than a user with a password or a certificate: restore authentication.type, or create another KafkaUser'
          rule: (self.spec.authentication.type == 'service-account') == (oldSelf.spec.authentication.type == 'service-account')
        - message: 'the operator writes a Secret with the name of the KafkaUser: keep the password in a Secret with another name'
          rule: '!has(self.spec.authentication.passwordFrom) || self.spec.authentication.passwordFrom.name != self.metadata.name'
        - message: 'a certificate has no room for a name of more than 64 characters: set a shorter userName'
          rule: 'self.spec.authentication.type != ''tls'' || size(has(self.spec.userName) ? self.spec.userName : self.metadata.name) <= 64'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
