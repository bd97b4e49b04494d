# Output of `barnabas import-kafka --yaml -c events` for a small cluster.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata:
  name: old-news-4de9697b
spec:
  clusterRef:
    name: events
  partitions: 6
  replicas: 1
  topicName: Old_News
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata:
  name: shop.orders
spec:
  clusterRef:
    name: events
  config:
    min.insync.replicas: "2"
    retention.ms: "86400000"
  partitions: 6
  replicas: 3
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata:
  name: cn-audit-o-example-e7e4c7cd
spec:
  acls:
  - operations:
    - Delete
    permission: Deny
    topics:
    - "*"
  - operations:
    - Write
    permission: Deny
    resource:
      name: audit
      pattern: Literal
      type: Group
  - operations:
    - Read
    topics:
    - news
  - operations:
    - Describe
    resource:
      type: Cluster
  - operations:
    - DescribeTokens
    resource:
      name: "User:orders-app"
      pattern: Literal
      type: User
  authentication:
    type: tls-external
  clusterRef:
    name: events
  userName: "CN=audit,O=Example"
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata:
  name: billing
spec:
  acls:
  - operations:
    - Delete
    permission: Deny
    topics:
    - "*"
  - operations:
    - Read
    topics:
    - news
  - host: "10.0.0.7"
    operations:
    - Read
    topics:
    - shop.orders
  - groups:
    - "*"
    operations:
    - Read
  authentication:
    type: tls-external
  clusterRef:
    name: events
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata:
  name: reports-e10ab7ab
spec:
  acls:
  - operations:
    - Delete
    permission: Deny
    topics:
    - "*"
  - operations:
    - Read
    permission: Deny
    resource:
      name: shop/
      pattern: Prefixed
      type: Topic
  - operations:
    - Read
    topics:
    - news
  - operations:
    - Read
    resource:
      name: "reports*"
      pattern: Literal
      type: Group
  authentication:
    passwordFrom:
      key: Reports
      name: imported-passwords
    type: scram-sha-256
  clusterRef:
    name: events
  userName: Reports
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata:
  name: orders-app
spec:
  acls:
  - operations:
    - Delete
    permission: Deny
    topics:
    - "*"
  - operations:
    - All
    permission: Deny
    topics:
    - shop.cards
  - operations:
    - Read
    topics:
    - news
  - operations:
    - Read
    - Write
    topics:
    - "shop.*"
  - groups:
    - orders-app
    operations:
    - Read
  - operations:
    - Write
    transactionalIds:
    - "orders-*"
  authentication:
    passwordFrom:
      key: orders-app
      name: imported-passwords
    type: scram-sha-512
  clusterRef:
    name: events
  groupConfigs:
    orders-app:
      consumer.session.timeout.ms: "50000"
  quotas:
    producerByteRate: 1000000
