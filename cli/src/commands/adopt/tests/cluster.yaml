apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: shop, uid: "1", annotations: {strimzi.io/pause-reconciliation: "true"}}
spec:
  kafka:
    listeners:
    - {name: plain, port: 9092, type: internal, tls: false}
    - {name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}
    - {name: scram, port: 9094, type: internal, tls: false, authentication: {type: scram-sha-512}}
    authorization: {type: simple, superUsers: [CN=admin]}
    jvmOptions: {-Xmx: 4g}
  entityOperator: {topicOperator: {}, userOperator: {}}
status:
  clusterId: W4SffVPhQFumCqohLai8Fg
  clusterSecurity: {authentication: {type: strimzi-mtls}}
  conditions: [{type: ReconciliationPaused, status: "True"}]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: control, labels: {strimzi.io/cluster: shop}}
spec: {replicas: 1, roles: [controller], storage: {type: persistent-claim, size: 1Gi}}
status: {nodeIds: [0]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: brokers, labels: {strimzi.io/cluster: shop}}
spec:
  replicas: 2
  roles: [broker]
  storage: {type: jbod, volumes: [{id: 3, type: persistent-claim, size: 1Gi, deleteClaim: true}]}
status: {nodeIds: [1, 2]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: orders, generation: 1}
spec: {partitions: 3}
status: {observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: admin, generation: 1}
spec: {authentication: {type: tls}}
status: {observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}
---
kind: StrimziPodSet
metadata: {name: shop-control, annotations: {strimzi.io/kafka-version: 4.3.1}}
spec: {pods: [{metadata: {name: shop-control-0}}]}
status: {pods: 1, currentPods: 1}
---
kind: StrimziPodSet
metadata: {name: shop-brokers, annotations: {strimzi.io/kafka-version: 4.3.1}}
spec: {pods: [{metadata: {name: shop-brokers-1}}, {metadata: {name: shop-brokers-2}}]}
status: {pods: 2, currentPods: 2}
---
kind: PersistentVolumeClaim
metadata: {name: data-shop-control-0}
---
kind: PersistentVolumeClaim
metadata: {name: data-3-shop-brokers-1}
---
kind: PersistentVolumeClaim
metadata: {name: data-3-shop-brokers-2}
---
kind: ConfigMap
metadata: {name: shop-brokers-1}
data:
  server.config: |
    process.roles=broker
    listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,PLAIN-9092:PLAINTEXT,TLS-9093:SSL,SCRAM-9094:SASL_PLAINTEXT
    listener.name.tls-9093.ssl.client.auth=required
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users=User:CN=shop-kafka,O=io.strimzi;User:CN=shop-entity-topic-operator,O=io.strimzi;User:CN=shop-entity-user-operator,O=io.strimzi;User:CN=shop-kafka-exporter,O=io.strimzi;User:CN=shop-cruise-control,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi;User:CN=admin
