apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  annotations:
    kafka.barnabas.dev/applied: 8531bc1513895cc8
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: events
    app.kubernetes.io/managed-by: barnabas-operator
    app.kubernetes.io/name: barnabas
    kafka.barnabas.dev/cluster: events
  name: events-broker
  namespace: kafka
  ownerReferences:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    controller: true
    kind: KafkaCluster
    name: events
    uid: 0b5ad2f0
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  annotations:
    kafka.barnabas.dev/applied: 257a81ec70dca242
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: events
    app.kubernetes.io/managed-by: barnabas-operator
    app.kubernetes.io/name: barnabas
    kafka.barnabas.dev/cluster: events
  name: events
  namespace: kafka
  ownerReferences:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    controller: true
    kind: KafkaCluster
    name: events
    uid: 0b5ad2f0
spec:
  ingress:
  - ports:
    - port: 9092
      protocol: TCP
  - from:
    - namespaceSelector: {}
    ports:
    - port: 8080
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          kafka.barnabas.dev/cluster: events
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: barnabas-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: barnabas-operator
    ports:
    - port: 9091
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          kafka.barnabas.dev/cluster: events
    ports:
    - port: 9090
      protocol: TCP
  podSelector:
    matchLabels:
      kafka.barnabas.dev/cluster: events
  policyTypes:
  - Ingress
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kafka.barnabas.dev/applied: 65d96d2af78795c3
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: events
    app.kubernetes.io/managed-by: barnabas-operator
    app.kubernetes.io/name: barnabas
    kafka.barnabas.dev/cluster: events
  name: events-brokers
  namespace: kafka
  ownerReferences:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    controller: true
    kind: KafkaCluster
    name: events
    uid: 0b5ad2f0
spec:
  clusterIP: None
  ports:
  - name: http
    port: 8080
    protocol: TCP
    targetPort: 8080
  - name: controller
    port: 9090
    protocol: TCP
    targetPort: 9090
  - name: replication
    port: 9091
    protocol: TCP
    targetPort: 9091
  - name: clients
    port: 9092
    protocol: TCP
    targetPort: 9092
  publishNotReadyAddresses: true
  selector:
    kafka.barnabas.dev/cluster: events
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kafka.barnabas.dev/applied: bd2a9ff9f3c4bf02
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: events
    app.kubernetes.io/managed-by: barnabas-operator
    app.kubernetes.io/name: barnabas
    kafka.barnabas.dev/cluster: events
  name: events-bootstrap
  namespace: kafka
  ownerReferences:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    controller: true
    kind: KafkaCluster
    name: events
    uid: 0b5ad2f0
spec:
  ports:
  - name: clients
    port: 9092
    protocol: TCP
    targetPort: 9092
  selector:
    kafka.barnabas.dev/broker: 'true'
    kafka.barnabas.dev/cluster: events
  type: ClusterIP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  annotations:
    kafka.barnabas.dev/applied: 48a25f852beef33e
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: events
    app.kubernetes.io/managed-by: barnabas-operator
    app.kubernetes.io/name: barnabas
    kafka.barnabas.dev/cluster: events
  name: events
  namespace: kafka
  ownerReferences:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    controller: true
    kind: KafkaCluster
    name: events
    uid: 0b5ad2f0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      kafka.barnabas.dev/cluster: events
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
data:
  controllers: events-brokers-0.events-brokers.kafka.svc:9090
  initial-controllers: 0@events-brokers-0.events-brokers.kafka.svc:9090:shIwXHXvQeyz5DWbqF2G8w
kind: ConfigMap
metadata:
  annotations:
    kafka.barnabas.dev/applied: 638913dfc1d7aefa
    kafka.barnabas.dev/pool-spec: '{"firstNodeId":0,"name":"brokers","replicas":0,"resources":{"requests":{"cpu":"100m","memory":"128Mi"}},"roles":["controller","broker"],"storage":{"deleteClaim":false,"size":"1Gi"},"template":{}}'
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: events
    app.kubernetes.io/managed-by: barnabas-operator
    app.kubernetes.io/name: barnabas
    kafka.barnabas.dev/cluster: events
    kafka.barnabas.dev/pool: brokers
  name: events-brokers
  namespace: kafka
  ownerReferences:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    controller: true
    kind: KafkaCluster
    name: events
    uid: 0b5ad2f0
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    kafka.barnabas.dev/applied: ef787ff44ff9855b
    kafka.barnabas.dev/default-images: barnabas/broker:test
    kafka.barnabas.dev/nominal-brokers: '1'
    kafka.barnabas.dev/pool-spec: '{"firstNodeId":0,"name":"brokers","replicas":0,"resources":{"requests":{"cpu":"100m","memory":"128Mi"}},"roles":["controller","broker"],"storage":{"deleteClaim":false,"size":"1Gi"},"template":{}}'
    kafka.barnabas.dev/replicas: '1'
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: events
    app.kubernetes.io/managed-by: barnabas-operator
    app.kubernetes.io/name: barnabas
    kafka.barnabas.dev/cluster: events
    kafka.barnabas.dev/pool: brokers
  name: events-brokers
  namespace: kafka
  ownerReferences:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    controller: true
    kind: KafkaCluster
    name: events
    uid: 0b5ad2f0
spec:
  ordinals:
    start: 0
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 1
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      kafka.barnabas.dev/cluster: events
      kafka.barnabas.dev/pool: brokers
  serviceName: events-brokers
  template:
    metadata:
      annotations:
        kafka.barnabas.dev/asked: bb7923ebbc43da3f
        kafka.barnabas.dev/server.properties: |
          controller.listener.names=CONTROLLER
          controller.quorum.auto.join.enable=true
          inter.broker.listener.name=REPLICATION
          listener.name.controller.ssl.client.auth=required
          listener.name.replication.ssl.client.auth=required
          listener.security.protocol.map=CONTROLLER:SSL,REPLICATION:SSL,CLIENTS:PLAINTEXT
          listeners=CONTROLLER://:9090,REPLICATION://:9091,CLIENTS://:9092
          log.dirs=/var/lib/barnabas/data
          offsets.topic.replication.factor=1
          process.roles=broker,controller
          ssl.keystore.location=/etc/barnabas-tls/node.pem
          ssl.truststore.location=/etc/barnabas-tls/nodes-ca.crt
      labels:
        app.kubernetes.io/component: broker
        app.kubernetes.io/managed-by: barnabas-operator
        app.kubernetes.io/name: barnabas
        kafka.barnabas.dev/broker: 'true'
        kafka.barnabas.dev/cluster: events
        kafka.barnabas.dev/controller: 'true'
        kafka.barnabas.dev/pool: brokers
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  kafka.barnabas.dev/cluster: events
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  kafka.barnabas.dev/cluster: events
                  kafka.barnabas.dev/pool: brokers
              topologyKey: topology.kubernetes.io/zone
            weight: 50
      automountServiceAccountToken: false
      containers:
      - args:
        - run
        - --config=/etc/barnabas/server.properties
        - --cluster-id=4L6g3nShT-eMCtK--X86sw
        - --http=[::]:8080
        - --override=node.id=$(NODE_ID)
        - --override=controller.quorum.bootstrap.servers=$(CONTROLLERS)
        - --override=advertised.listeners=CONTROLLER://$(POD_NAME).events-brokers.kafka.svc:9090,REPLICATION://$(POD_NAME).events-brokers.kafka.svc:9091,CLIENTS://$(POD_NAME).events-brokers.kafka.svc:9092
        - --initial-controllers=$(INITIAL_CONTROLLERS)
        - --rack-file=/etc/barnabas-place/rack
        - --rack-file=/etc/barnabas-place/label
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: NODE_ID
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
        - name: CONTROLLERS
          valueFrom:
            configMapKeyRef:
              key: controllers
              name: events-brokers
        - name: INITIAL_CONTROLLERS
          valueFrom:
            configMapKeyRef:
              key: initial-controllers
              name: events-brokers
        - name: BARNABAS_RESTRICTED_LINKS_DIR
          value: /etc/barnabas-links
        image: barnabas/broker:test
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: http
          periodSeconds: 10
          timeoutSeconds: 5
        name: broker
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        - containerPort: 9090
          name: controller
          protocol: TCP
        - containerPort: 9091
          name: replication
          protocol: TCP
        - containerPort: 9092
          name: clients
          protocol: TCP
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 2
          timeoutSeconds: 5
        resources:
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /livez
            port: http
          periodSeconds: 1
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/barnabas
          name: data
        - mountPath: /etc/barnabas
          name: config
          readOnly: true
        - mountPath: /etc/barnabas-place
          name: place
          readOnly: true
        - mountPath: /etc/barnabas-tls
          name: tls
          readOnly: true
        - mountPath: /etc/barnabas-links
          name: links
          readOnly: true
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/arch: amd64
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: events-broker
      terminationGracePeriodSeconds: 120
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            kafka.barnabas.dev/cluster: events
            kafka.barnabas.dev/controller: 'true'
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            kafka.barnabas.dev/cluster: events
            kafka.barnabas.dev/pool: brokers
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: v1
              fieldPath: metadata.annotations['kafka.barnabas.dev/server.properties']
            path: server.properties
        name: config
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: v1
              fieldPath: metadata.annotations['kafka.barnabas.dev/rack']
            path: rack
          - fieldRef:
              apiVersion: v1
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
            path: label
        name: place
      - name: tls
        secret:
          defaultMode: 288
          secretName: events-tls
      - name: links
        secret:
          defaultMode: 288
          optional: true
          secretName: events-links
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      annotations:
        kafka.barnabas.dev/cluster-id: 4L6g3nShT-eMCtK--X86sw
      labels:
        app.kubernetes.io/component: broker
        app.kubernetes.io/managed-by: barnabas-operator
        app.kubernetes.io/name: barnabas
        kafka.barnabas.dev/cluster: events
        kafka.barnabas.dev/pool: brokers
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
