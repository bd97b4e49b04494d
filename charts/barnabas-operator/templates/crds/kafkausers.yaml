{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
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
    - description: Whether the user matches the spec
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Name of the KafkaCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: User name in Kafka
      jsonPath: .status.userName
      name: User
      type: string
    - description: Authentication mechanism
      jsonPath: .spec.authentication.type
      name: Authentication
      type: string
    - description: Secret with the connection settings
      jsonPath: .status.secretName
      name: Secret
      type: string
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
        description: 'KafkaUser describes a user of a KafkaCluster: its authentication, ACLs and quotas. The operator writes the client''s connection settings to a Secret of the same name.'
        properties:
          spec:
            description: The desired state of a Kafka user.
            properties:
              acls:
                description: The user's complete list of ACLs. The operator removes any other ACLs of this principal.
                items:
                  description: 'Allows or denies operations on resources. Topics, groups and transactional IDs have a shorthand: `{topics: [orders-*], operations: [Read]}`. A trailing `*` marks a prefix, and `*` alone matches all names.'
                  properties:
                    groups:
                      description: The consumer groups that the ACL applies to. A trailing `*` marks a prefix.
                      items:
                        maxLength: 255
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                      x-kubernetes-validations:
                      - message: '''*'' marks a prefix: move it to the end, or set resource for a name that contains a literal ''*'''
                        rule: self.all(n, n.matches('^[^*]*[*]?$'))
                    host:
                      description: Restricts the ACL to a client IP address or a CIDR range, such as `10.0.0.0/8`. A range requires `metadata.version` 4.4-IV1. By default, the ACL applies to all hosts.
                      maxLength: 49
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: 'host must be an IP address or a CIDR range such as 10.0.0.0/8: correct or remove it'
                        rule: self == '*' || self.matches('^[0-9]{1,3}([.][0-9]{1,3}){3}(/([12]?[0-9]|3[0-2]))?$') || self.matches('^[0-9a-fA-F]*:[0-9a-fA-F:.]+(/([1-9]?[0-9]|1[01][0-9]|12[0-8]))?$')
                    operations:
                      description: The operations to allow or deny. Allowing `Read`, `Write`, `Delete` or `Alter` implies `Describe`.
                      items:
                        description: A Kafka ACL operation. `ClusterAction` is not offered because it allows impersonating any user.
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
                      description: 'Whether the ACL allows or denies the operations: `Allow` (default) or `Deny`, which takes precedence.'
                      enum:
                      - Allow
                      - Deny
                      type: string
                    resource:
                      description: A single resource of any type, as an alternative to the shorthand fields.
                      properties:
                        name:
                          description: The resource name or prefix. A literal `*` matches all resources of the type.
                          maxLength: 255
                          minLength: 1
                          type: string
                        pattern:
                          description: 'How `name` is matched: `Literal` (default) for the exact name, or `Prefixed` for all names that start with it.'
                          enum:
                          - Literal
                          - Prefixed
                          type: string
                        patternType:
                          description: Use `pattern` instead. Strimzi's field is declared so that a value that differs from `pattern` is rejected, not dropped.
                          maxLength: 16
                          type: string
                        type:
                          description: The Kafka resource type.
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
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                      - message: name is required for every resource type except Cluster, which takes no name
                        rule: has(self.name) != (self.type == 'Cluster')
                      - message: 'type Cluster cannot be prefixed: remove pattern'
                        rule: self.type != 'Cluster' || !has(self.pattern) || self.pattern == 'Literal'
                      - message: 'patternType is Strimzi''s field: replace it with pattern: Prefixed or pattern: Literal'
                        rule: '!has(self.patternType) || self.patternType == (has(self.pattern) && self.pattern == ''Prefixed'' ? ''prefix'' : ''literal'')'
                      - message: 'has an unknown field: use only name, pattern, type'
                        rule: 'size(dyn(self)) <= 1 + (has(dyn(self).name) ? 1 : 0) + (has(dyn(self).pattern) ? 1 : 0) + (has(dyn(self).patternType) ? 1 : 0)'
                    topics:
                      description: The topics that the ACL applies to. A trailing `*` marks a prefix.
                      items:
                        maxLength: 250
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                      x-kubernetes-validations:
                      - message: topic names must consist of letters, digits, '.', '_' and '-', with a '*' only at the end, as in orders-*, to mark a prefix
                        rule: self.all(n, n.matches('^[a-zA-Z0-9._-]*[*]?$'))
                    transactionalIds:
                      description: The transactional IDs that the ACL applies to. A trailing `*` marks a prefix.
                      items:
                        maxLength: 255
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                      x-kubernetes-validations:
                      - message: '''*'' marks a prefix: move it to the end, or set resource for a name that contains a literal ''*'''
                        rule: self.all(n, n.matches('^[^*]*[*]?$'))
                    type:
                      description: 'Use `permission` instead. Strimzi''s field is declared so that `type: deny` is rejected, not dropped. `type: allow` has no effect.'
                      maxLength: 16
                      type: string
                  required:
                  - operations
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                  - message: 'an ACL must specify a resource: set topics, groups, transactionalIds or resource'
                    rule: has(self.topics) || has(self.groups) || has(self.transactionalIds) || has(self.resource)
                  - message: 'topics support the operations All, Read, Write, Create, Delete, Alter, Describe, DescribeConfigs and AlterConfigs: move others to a separate ACL'
                    rule: '!has(self.topics) || self.operations.all(o, o in [''All'', ''Read'', ''Write'', ''Create'', ''Delete'', ''Alter'', ''Describe'', ''DescribeConfigs'', ''AlterConfigs''])'
                  - message: 'groups support the operations All, Read, Delete, Describe, DescribeConfigs and AlterConfigs: move others to a separate ACL'
                    rule: '!has(self.groups) || self.operations.all(o, o in [''All'', ''Read'', ''Delete'', ''Describe'', ''DescribeConfigs'', ''AlterConfigs''])'
                  - message: 'transactionalIds support the operations All, Write and Describe: move others to a separate ACL'
                    rule: '!has(self.transactionalIds) || self.operations.all(o, o in [''All'', ''Write'', ''Describe''])'
                  - message: 'the cluster supports the operations All, Create, Alter, Describe, DescribeConfigs, AlterConfigs and IdempotentWrite: move others to a separate ACL'
                    rule: '!has(self.resource) || self.resource.type != ''Cluster'' || self.operations.all(o, o in [''All'', ''Create'', ''Alter'', ''Describe'', ''DescribeConfigs'', ''AlterConfigs'', ''IdempotentWrite''])'
                  - message: 'type is Strimzi''s field: replace it with permission: Deny or permission: Allow'
                    rule: '!has(self.type) || self.type in [''allow'', ''Allow''] || (self.type in [''deny'', ''Deny''] && has(self.permission) && self.permission == ''Deny'')'
                  - message: 'has an unknown field: use only groups, host, operations, permission, resource, topics, transactionalIds'
                    rule: 'size(dyn(self)) <= 1 + (has(dyn(self).groups) ? 1 : 0) + (has(dyn(self).host) ? 1 : 0) + (has(dyn(self).permission) ? 1 : 0) + (has(dyn(self).resource) ? 1 : 0) + (has(dyn(self).topics) ? 1 : 0) + (has(dyn(self).transactionalIds) ? 1 : 0) + (has(dyn(self).type) ? 1 : 0)'
                maxItems: 64
                type: array
              authentication:
                description: Configures how the user authenticates.
                properties:
                  passwordFrom:
                    description: 'Reads the password from a Secret instead of generating it. Changes to the Secret are detected within a minute. If `secretTemplate` has labels or annotations, the Secret needs the label `kafka.barnabas.dev/password-source: "true"`.'
                    properties:
                      key:
                        default: password
                        description: The key that holds the password. Defaults to `password`.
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
                  provider:
                    description: 'The identity provider that issues the user''s tokens: `authentication.oauth.provider` of a listener. Required for types `oauth` and `oauth-group`. Immutable.'
                    maxLength: 32
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  revoke:
                    description: Raise this number to lock out a leaked password or certificate. The brokers reject all earlier credentials of the user and close their connections, so its clients fail until they reload the Secret. With `passwordFrom`, also change that password. Lowering the number has no effect. Only for the SCRAM types and `tls`.
                    format: int64
                    minimum: 0.0
                    type: integer
                  rotation:
                    description: Configures password rotation. By default, generated passwords are never rotated. With `passwordFrom`, you rotate the password and only `overlapHours` can be set; without `rotation`, the old password is rejected immediately.
                    properties:
                      everyDays:
                        description: The rotation interval in days.
                        maximum: 3650.0
                        minimum: 1.0
                        type: integer
                      overlapHours:
                        description: The number of hours for which the old password stays valid. Defaults to 24.
                        maximum: 720.0
                        minimum: 1.0
                        type: integer
                      request:
                        description: Set or change this number to rotate the password immediately.
                        format: int64
                        type: integer
                    type: object
                    x-kubernetes-validations:
                    - message: 'at most two passwords can be valid at a time: lower overlapHours, or raise everyDays'
                      rule: '!has(self.everyDays) || !has(self.overlapHours) || self.overlapHours <= self.everyDays * 24'
                  serviceAccounts:
                    description: For type `service-account`, the ServiceAccounts in this namespace that the KafkaUser applies to. Each gets the same ACLs and quotas. Defaults to the ServiceAccount with the user's name.
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - message: entries must be plain ServiceAccount names, such as orders-app, from the namespace of the KafkaUser
                      rule: self.all(s, s.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'))
                  type:
                    description: 'The authentication mechanism: `scram-sha-512` or `scram-sha-256` (password), `tls` (certificate issued by the operator), `tls-external` (certificate issued elsewhere), `service-account` (Kubernetes ServiceAccount token) or `oauth` (access token of an identity provider). The KafkaCluster needs a listener of the same type; both certificate types use `tls`. `oauth-group` gives the ACLs to all members of a group of the identity provider, and needs an `oauth` listener with a `groupsClaim`.'
                    enum:
                    - scram-sha-512
                    - scram-sha-256
                    - tls
                    - tls-external
                    - service-account
                    - oauth
                    - oauth-group
                    type: string
                required:
                - type
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'passwordFrom requires SCRAM authentication: remove it, or set type: scram-sha-512'
                  rule: '!has(self.passwordFrom) || self.type.startsWith(''scram-'')'
                - message: 'rotation requires SCRAM authentication: remove it, or set type: scram-sha-512'
                  rule: '!has(self.rotation) || self.type.startsWith(''scram-'')'
                - message: 'the operator does not rotate a password from passwordFrom: remove everyDays and request from rotation. overlapHours sets how long the old password stays valid'
                  rule: '!has(self.rotation) || !has(self.passwordFrom) || !(has(self.rotation.everyDays) || has(self.rotation.request))'
                - message: 'rotation needs a trigger: set everyDays or request'
                  rule: '!has(self.rotation) || has(self.passwordFrom) || has(self.rotation.everyDays) || has(self.rotation.request)'
                - message: 'revoke requires a credential that the operator issues: remove it, and revoke the credential at its issuer, or delete the KafkaUser'
                  rule: '!has(self.revoke) || self.type == ''tls'' || self.type.startsWith(''scram-'')'
                - message: 'serviceAccounts requires ServiceAccount authentication: remove it, or create a KafkaUser with type: service-account'
                  rule: '!has(self.serviceAccounts) || self.type == ''service-account'''
                - message: 'provider is required for types oauth and oauth-group and not allowed otherwise: it must equal authentication.oauth.provider of a listener'
                  rule: has(self.provider) == self.type.startsWith('oauth')
                - message: 'has an unknown field: use only passwordFrom, provider, revoke, rotation, serviceAccounts, type'
                  rule: 'size(dyn(self)) <= 1 + (has(dyn(self).passwordFrom) ? 1 : 0) + (has(dyn(self).provider) ? 1 : 0) + (has(dyn(self).revoke) ? 1 : 0) + (has(dyn(self).rotation) ? 1 : 0) + (has(dyn(self).serviceAccounts) ? 1 : 0)'
              clusterRef:
                description: The KafkaCluster that the user belongs to. After a change, the Secret keeps its password, and is updated once that cluster has the user. The previous cluster keeps the user's access until you raise `authentication.revoke` or delete this resource.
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
              groupConfigs:
                additionalProperties:
                  additionalProperties:
                    x-kubernetes-int-or-string: true
                  maxProperties: 32
                  type: object
                  x-kubernetes-validations:
                  - message: 'a config is not a group config supported by this version: correct or remove the name'
                    messageExpression: self.filter(k, !(k in ['consumer.assignment.interval.ms','consumer.heartbeat.interval.ms','consumer.session.timeout.ms','errors.deadletterqueue.copy.record.enable','errors.deadletterqueue.topic.name','share.assignment.interval.ms','share.auto.offset.reset','share.delivery.count.limit','share.heartbeat.interval.ms','share.isolation.level','share.partition.max.record.locks','share.record.lock.duration.ms','share.renew.acknowledge.enable','share.session.timeout.ms','streams.assignment.interval.ms','streams.assignor.name','streams.heartbeat.interval.ms','streams.initial.rebalance.delay.ms','streams.num.standby.replicas','streams.rack.aware.assignment.tags','streams.session.timeout.ms']))[0] + (' is not a group config supported by this version:' + ' correct or remove the name')
                    rule: self.all(k, k in ['consumer.assignment.interval.ms','consumer.heartbeat.interval.ms','consumer.session.timeout.ms','errors.deadletterqueue.copy.record.enable','errors.deadletterqueue.topic.name','share.assignment.interval.ms','share.auto.offset.reset','share.delivery.count.limit','share.heartbeat.interval.ms','share.isolation.level','share.partition.max.record.locks','share.record.lock.duration.ms','share.renew.acknowledge.enable','share.session.timeout.ms','streams.assignment.interval.ms','streams.assignor.name','streams.heartbeat.interval.ms','streams.initial.rebalance.delay.ms','streams.num.standby.replicas','streams.rack.aware.assignment.tags','streams.session.timeout.ms'])
                  - message: a config must be an integer within its bounds
                    messageExpression: ([[['consumer.assignment.interval.ms','0','2147483647'],['share.assignment.interval.ms','0','2147483647'],['streams.assignment.interval.ms','0','2147483647'],['streams.initial.rebalance.delay.ms','0','2147483647'],['streams.num.standby.replicas','0','2147483647'],['share.delivery.count.limit','2','2147483647'],['share.partition.max.record.locks','100','2147483647'],['share.record.lock.duration.ms','1000','2147483647']].filter(p, p[0] in self && (!(type(self[p[0]]) in [int] || !(self[p[0]] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[p[0]]) || self[p[0]].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[p[0]].charAt(0) in ['+','-'])) || int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2])))[0]].map(p, p[0] + ' must be an integer from ' + p[1] + ' to ' + p[2])[0])
                    rule: (![['consumer.assignment.interval.ms','0','2147483647'],['share.assignment.interval.ms','0','2147483647'],['streams.assignment.interval.ms','0','2147483647'],['streams.initial.rebalance.delay.ms','0','2147483647'],['streams.num.standby.replicas','0','2147483647'],['share.delivery.count.limit','2','2147483647'],['share.partition.max.record.locks','100','2147483647'],['share.record.lock.duration.ms','1000','2147483647']].exists(p, p[0] in self && (!(type(self[p[0]]) in [int] || !(self[p[0]] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[p[0]]) || self[p[0]].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[p[0]].charAt(0) in ['+','-'])) || int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))))
                  - message: a config must be an integer from 1 to 2147483647
                    messageExpression: self.filter(k, !(!(k in ['consumer.heartbeat.interval.ms','consumer.session.timeout.ms','share.heartbeat.interval.ms','share.session.timeout.ms','streams.heartbeat.interval.ms','streams.session.timeout.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 1 && int(self[k]) <= 2147483647)))[0] + (' must be an integer from 1 to 2147483647')
                    rule: self.all(k, !(k in ['consumer.heartbeat.interval.ms','consumer.session.timeout.ms','share.heartbeat.interval.ms','share.session.timeout.ms','streams.heartbeat.interval.ms','streams.session.timeout.ms']) || (type(self[k]) in [int] || !(self[k] in ['','+','-']) && [0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19].all(i, i >= size(self[k]) || self[k].charAt(i) in ['0','1','2','3','4','5','6','7','8','9'] || i == 0 && self[k].charAt(0) in ['+','-'])) && (int(self[k]) >= 1 && int(self[k]) <= 2147483647))
                  - message: errors.deadletterqueue.copy.record.enable must be the string 'true' or 'false', quoted
                    rule: '!(''errors.deadletterqueue.copy.record.enable'' in self) || (self[''errors.deadletterqueue.copy.record.enable''] in [''true'', ''false''])'
                  - message: share.renew.acknowledge.enable must be the string 'true' or 'false', quoted
                    rule: '!(''share.renew.acknowledge.enable'' in self) || (self[''share.renew.acknowledge.enable''] in [''true'', ''false''])'
                  - message: 'share.isolation.level must be one of: read_committed | read_uncommitted'
                    rule: '!(''share.isolation.level'' in self) || (self[''share.isolation.level''] in [''read_committed'',''read_uncommitted''])'
                  - message: 'streams.assignor.name must be one of: sticky'
                    rule: '!(''streams.assignor.name'' in self) || (self[''streams.assignor.name''] in [''sticky''])'
                description: Configs of consumer, share and streams groups, keyed by group ID. `acls` must allow `Read` on each group. Configs that are not listed are reset to the broker's default.
                maxProperties: 16
                type: object
                x-kubernetes-validations:
                - message: groupConfigs keys must be exact group IDs, without *
                  rule: self.all(g, size(g) > 0 && size(g) < 256 && !g.endsWith('*'))
              quotas:
                description: The user's client quotas, enforced per broker. By default, the user has no quotas of its own.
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
              secretTemplate:
                description: Labels, annotations and optional keys of the user's Secret. Removing a label or an annotation removes it from the Secret.
                properties:
                  annotations:
                    additionalProperties:
                      maxLength: 4096
                      type: string
                    description: Additional annotations for the Secret.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: 'app.kubernetes.io/managed-by and keys under kafka.barnabas.dev/ are reserved for the operator: remove them'
                      rule: self.all(k, k != 'app.kubernetes.io/managed-by' && !k.startsWith('kafka.barnabas.dev/'))
                    - message: keys must be names of up to 63 letters, digits, '-', '_' and '.', with an optional DNS prefix, such as example.com/team
                      rule: self.all(k, !k.matches('^[^/]{254}') && k.matches('^([a-z0-9]+((-+|[.])[a-z0-9]+)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                  labels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      type: string
                    description: Additional labels for the Secret.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: 'app.kubernetes.io/managed-by and keys under kafka.barnabas.dev/ are reserved for the operator: remove them'
                      rule: self.all(k, k != 'app.kubernetes.io/managed-by' && !k.startsWith('kafka.barnabas.dev/'))
                    - message: keys must be names of up to 63 letters, digits, '-', '_' and '.', with an optional DNS prefix, such as example.com/team
                      rule: self.all(k, !k.matches('^[^/]{254}') && k.matches('^([a-z0-9]+((-+|[.])[a-z0-9]+)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                  pkcs12:
                    description: Set to `false` to omit the binary PKCS#12 stores and their password, so that a pod can load the Secret with `envFrom`. `client.properties` does not use them. Defaults to `true`.
                    type: boolean
                type: object
              userName:
                description: 'The user name in Kafka. Defaults to `metadata.name`. For `tls-external`, this is the certificate subject as the broker reports it. For `service-account`, it is the name of a ServiceAccount in this namespace, unless `authentication.serviceAccounts` is set. For `oauth`, it is required, and is the value of the principal claim in the tokens; for `oauth-group`, a value of the groups claim. If the KafkaCluster is in another namespace, a KafkaTenant must map these two to the user''s namespace, and other names are prefixed with it, as in `shop.app`. In a cluster with `layout: Strimzi`, a certificate with only a common name is `CN=app`; in others, leave out `CN=`. Immutable.'
                maxLength: 255
                minLength: 1
                pattern: ^[^\x00-\x1f\x7f-\x9f]+$
                type: string
                x-kubernetes-validations:
                - message: '''*'' matches all users and ANONYMOUS matches all unauthenticated clients: choose another name'
                  rule: '!(self in [''*'', ''ANONYMOUS''])'
            required:
            - authentication
            - clusterRef
            type: object
            x-kubernetes-preserve-unknown-fields: true
            x-kubernetes-validations:
            - message: 'userName must consist of letters, digits, ''.'', ''_'' and ''-'': a certificate subject such as CN=app,O=Example is allowed only with authentication tls-external'
              rule: '!has(self.userName) || self.authentication.type in [''tls-external'', ''oauth'', ''oauth-group''] || self.userName.matches(''^[a-zA-Z0-9._-]+$'') || self.authentication.type == ''tls'' && !has(self.clusterRef.__namespace__) && self.userName.matches(''^CN=[a-zA-Z0-9._-]+$'')'
            - message: 'an external certificate could carry the name of another tenant''s user: use authentication tls, or remove clusterRef.namespace if the KafkaCluster is in this namespace'
              rule: '!has(self.clusterRef.__namespace__) || self.authentication.type != ''tls-external'''
            - message: 'the prefix system: is reserved for ServiceAccounts: set authentication.type to service-account, and userName to the name of the ServiceAccount'
              rule: '!has(self.userName) || self.authentication.type.startsWith(''oauth'') || !self.userName.startsWith(''system:'')'
            - message: set userName to the value of the listener's principalClaim in the user's tokens, or to the group's name for oauth-group
              rule: '!self.authentication.type.startsWith(''oauth'') || has(self.userName)'
            - message: 'quotas apply to users, not to groups: remove quotas'
              rule: self.authentication.type != 'oauth-group' || !has(self.quotas)
            - message: 'a token without the group would escape a Deny ACL: remove it, or move it to a KafkaUser of type oauth'
              rule: self.authentication.type != 'oauth-group' || !has(self.acls) || self.acls.all(a, !has(a.permission) || a.permission != 'Deny')
            - message: 'authentication.serviceAccounts and userName are mutually exclusive: remove userName'
              rule: '!has(self.authentication.serviceAccounts) || !has(self.userName)'
            - message: 'a KafkaUser can have at most 1000 ACLs, one for each name, operation and ServiceAccount: use prefixes such as orders-*'
              rule: '!has(self.acls) || self.acls.map(a, size(a.operations) * ((has(a.topics) ? size(a.topics) : 0) + (has(a.groups) ? size(a.groups) : 0) + (has(a.transactionalIds) ? size(a.transactionalIds) : 0) + (has(a.resource) ? 1 : 0))).sum() * (has(self.authentication.serviceAccounts) ? size(self.authentication.serviceAccounts) : 1) <= 1000'
            - message: 'has an unknown field: use only acls, authentication, clusterRef, groupConfigs, quotas, secretTemplate, userName'
              rule: 'size(dyn(self)) <= 2 + (has(dyn(self).acls) ? 1 : 0) + (has(dyn(self).groupConfigs) ? 1 : 0) + (has(dyn(self).quotas) ? 1 : 0) + (has(dyn(self).secretTemplate) ? 1 : 0) + (has(dyn(self).userName) ? 1 : 0)'
          status:
            default:
              conditions:
              - lastTransitionTime: 1970-01-01T00:00:00Z
                message: waiting for the operator
                reason: NotReconciled
                status: Unknown
                type: Ready
            description: The observed state of the user. Contains no credentials.
            properties:
              certificateExpires:
                description: The expiry time of the certificate in the Secret, if any. The operator renews it four months earlier.
                type: string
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
                description: The user's conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning` only while true.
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
                description: The groups whose configs the operator manages. It resets the configs of groups that are no longer in the spec.
                items:
                  type: string
                type: array
              movedFrom:
                description: The KafkaCluster of the user before `spec.clusterRef` changed. Set until the Secret is for the current cluster.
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
              revocation:
                description: The last revocation that `authentication.revoke` caused.
                properties:
                  time:
                    description: When the operator revoked the earlier credentials.
                    type: string
                  unconfirmedBrokers:
                    description: The IDs of the brokers that may still accept them. The user is not ready until all brokers have confirmed the revocation, except those whose pod is gone.
                    items:
                      format: int32
                      type: integer
                    type: array
                required:
                - time
                type: object
              secretName:
                description: Name of the Secret in this namespace that holds the client's connection settings.
                type: string
              serviceAccounts:
                description: The ServiceAccounts that were granted access through `authentication.serviceAccounts`. The operator revokes access for entries that are no longer in the spec.
                items:
                  type: string
                type: array
              userName:
                description: The user name in Kafka. With several ServiceAccounts, this is the name of the first.
                type: string
            type: object
        required:
        - spec
        title: KafkaUser
        type: object
        x-kubernetes-validations:
        - message: 'clusterRef cannot change until the operator has set status.clusterRef: upgrade the operator, or wait for it'
          rule: self.spec.clusterRef == oldSelf.spec.clusterRef || !has(oldSelf.status) || has(oldSelf.status.clusterRef) || !has(oldSelf.status.secretName)
        - message: 'userName cannot change: clients would lose access. Restore it, or create another KafkaUser'
          rule: 'has(self.spec.authentication.serviceAccounts) || has(oldSelf.spec.authentication.serviceAccounts) || (has(self.spec.userName) ? self.spec.userName : self.metadata.name) == (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name)'
        - message: 'the current ServiceAccount would lose access: add it to authentication.serviceAccounts. A later update can remove it'
          rule: '!has(self.spec.authentication.serviceAccounts) || has(oldSelf.spec.authentication.serviceAccounts) || (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name) in self.spec.authentication.serviceAccounts'
        - message: 'without authentication.serviceAccounts, the KafkaUser applies to the ServiceAccount in userName (default: metadata.name): set userName to one of the listed ServiceAccounts'
          rule: 'has(self.spec.authentication.serviceAccounts) || !has(oldSelf.spec.authentication.serviceAccounts) || (has(self.spec.userName) ? self.spec.userName : self.metadata.name) in oldSelf.spec.authentication.serviceAccounts'
        - message: 'switching to or from service-account would change the principal: restore authentication.type, or create another KafkaUser'
          rule: (self.spec.authentication.type == 'service-account') == (oldSelf.spec.authentication.type == 'service-account')
        - message: 'switching to or from oauth or oauth-group, or to another provider, would change the principal: restore authentication, or create another KafkaUser'
          rule: '(has(self.spec.authentication.provider) ? self.spec.authentication.provider : '''') == (has(oldSelf.spec.authentication.provider) ? oldSelf.spec.authentication.provider : '''') && (self.spec.authentication.type == ''oauth-group'') == (oldSelf.spec.authentication.type == ''oauth-group'')'
        - message: 'leaving tls revokes all certificates of this name, including external ones: restore authentication.type, and create a KafkaUser with another userName'
          rule: self.spec.authentication.type != 'tls-external' || oldSelf.spec.authentication.type != 'tls'
        - message: 'the operator writes a Secret with the name of the KafkaUser: keep the password in a Secret with another name'
          rule: '!has(self.spec.authentication.passwordFrom) || self.spec.authentication.passwordFrom.name != self.metadata.name'
        - message: 'a certificate''s common name must not exceed 64 characters: set a shorter userName'
          rule: 'self.spec.authentication.type != ''tls'' || size(has(self.spec.userName) ? self.spec.userName : self.metadata.name) <= 64'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
{{- end }}
