# The operator in namespace barnabas-system, as the Helm chart renders it with its defaults; apply
# manifests/crds first. Generated: helm template barnabas-operator charts/barnabas-operator \
#   --namespace barnabas-system --set crds.enabled=false --no-hooks
apiVersion: v1
kind: Namespace
metadata:
  name: barnabas-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Source: barnabas-operator/templates/network-policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: barnabas-operator-metrics
  namespace: barnabas-system
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: barnabas-operator
      app.kubernetes.io/instance: barnabas-operator
  policyTypes: [Ingress]
  ingress:
  - ports:
    - port: 8080
    from:
    - podSelector: {}
    # The source of the kubelet's probes in Istio's ambient mode.
    - ipBlock: {cidr: 169.254.7.127/32}
  # Istio's ambient mode tunnels all connections through this port.
  - ports:
    - port: 15008
---
# Source: barnabas-operator/templates/network-policy.yaml
# The operator adds a rule that opens its metrics to the namespaces that are not tenants.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: barnabas-operator-scrapers
  namespace: barnabas-system
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: barnabas-operator
      app.kubernetes.io/instance: barnabas-operator
  policyTypes: [Ingress]
---
# Source: barnabas-operator/templates/service-account.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: barnabas-operator
  namespace: barnabas-system
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
automountServiceAccountToken: false
---
# Source: barnabas-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: barnabas-operator
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusters, kafkaconnectors, kafkaconnects, kafkamirrors, kafkatenants]
  verbs: [get, list, watch]
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusterlinks, kafkaschemas]
  verbs: [get, list, watch, patch]
# The operator creates the user and the internal topics of KafkaConnects and KafkaMirrors.
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkatopics, kafkausers]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [kafka.barnabas.dev]
  resources:
  - kafkaclusterlinks/status
  - kafkaclusters/status
  - kafkaconnectors/status
  - kafkaconnects/status
  - kafkamirrors/status
  - kafkaschemas/status
  - kafkatenants/status
  - kafkatopics/status
  - kafkausers/status
  verbs: [patch]
# Namespace labels, which KafkaTenants select on.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
# Some clusters require the delete permission to restore an owner reference.
- apiGroups: [""]
  resources: [services, configmaps, serviceaccounts]
  verbs: [get, list, watch, create, patch, delete]
# Certificates, and passwords of KafkaUsers. Creating Secrets or workloads gives the permissions of
# every ServiceAccount in a namespace: as a ClusterRole, these rules amount to cluster-admin.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, list, create, patch, delete]
- apiGroups: [gateway.networking.k8s.io]
  resources: [tlsroutes]
  verbs: [get, list, create, patch, delete]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, patch, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, create, patch, delete]
# The pod that checks a backup prints its encrypted CA keys.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [""]
  resources: [events]
  verbs: [list]
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get]
---
# Source: barnabas-operator/templates/user-facing-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: barnabas-operator-view
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [kafka.barnabas.dev]
  resources:
  - kafkaclusterlinks
  - kafkaclusters
  - kafkaconnectors
  - kafkaconnects
  - kafkamirrors
  - kafkaschemas
  - kafkatenants
  - kafkatopics
  - kafkausers
  verbs: [get, list, watch]
---
# Source: barnabas-operator/templates/user-facing-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: barnabas-operator-edit
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaschemas, kafkatopics, kafkausers]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
---
# Source: barnabas-operator/templates/user-facing-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: barnabas-operator-connect
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
# A separate role, because a KafkaConnect runs images and reads Secrets of its namespace. The
# built-in `edit` already allows both.
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaconnectors, kafkaconnects, kafkamirrors]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaconnectors/scale, kafkaconnects/scale]
  verbs: [get, update, patch]
---
# Source: barnabas-operator/templates/user-facing-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: barnabas-operator-clusters
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
# Not aggregated into `admin`: a KafkaTenant affects other namespaces, and a KafkaCluster causes the
# operator to create TLSRoutes, which `admin` may not create.
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusterlinks, kafkaclusters, kafkatenants]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
---
# Source: barnabas-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: barnabas-operator
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: barnabas-operator
subjects:
- kind: ServiceAccount
  name: barnabas-operator
  namespace: barnabas-system
---
# Source: barnabas-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: barnabas-operator-lease
  namespace: barnabas-system
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [barnabas-operator]
  verbs: [get, update]
# RBAC cannot restrict create by resource name.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
# To detect deletion of the operator's namespace and remove KafkaTopic and KafkaUser finalizers.
- apiGroups: [""]
  resources: [namespaces]
  resourceNames: [barnabas-system]
  verbs: [get]
# To keep tenants off the operator's metrics port.
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  resourceNames: [barnabas-operator-scrapers]
  verbs: [patch]
---
# Source: barnabas-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: barnabas-operator-lease
  namespace: barnabas-system
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: barnabas-operator-lease
subjects:
- kind: ServiceAccount
  name: barnabas-operator
  namespace: barnabas-system
---
# Source: barnabas-operator/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: barnabas-operator-metrics
  namespace: barnabas-system
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
spec:
  selector:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
  ports:
  - name: http
    port: 8080
    targetPort: http
---
# Source: barnabas-operator/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: barnabas-operator
  namespace: barnabas-system
  labels:
    app.kubernetes.io/name: barnabas-operator
    app.kubernetes.io/instance: barnabas-operator
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: barnabas-operator
      app.kubernetes.io/instance: barnabas-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: barnabas-operator
        app.kubernetes.io/instance: barnabas-operator
    spec:
      serviceAccountName: barnabas-operator
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: operator
        image: "localhost/barnabas/operator:0.6.0"
        imagePullPolicy: IfNotPresent
        args:
        - run
        - --json
        - --broker-image=localhost/barnabas/broker:0.6.0
        - --lease-name=barnabas-operator
        env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        # Not flags, which an operator pinned to an earlier image.tag would reject.
        - name: BARNABAS_CONNECT_IMAGE
          value: "docker.io/apache/kafka:4.3.1"
        - name: BARNABAS_METRICS_POLICY
          value: barnabas-operator-scrapers
        - name: BARNABAS_LEASE_DURATION_SECONDS
          value: "15"
        - name: BARNABAS_LEASE_RENEW_DEADLINE_SECONDS
          value: "12"
        - name: BARNABAS_LEASE_RENEW_INTERVAL_SECONDS
          value: "2"
        ports:
        - name: http
          containerPort: 8080
        livenessProbe:
          httpGet: {path: /livez, port: http}
          periodSeconds: 10
          timeoutSeconds: 5
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 2
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 100m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/not-ready
        operator: Exists
        tolerationSeconds: 15
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 15
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - preference:
              matchExpressions:
              - key: kubernetes.io/arch
                operator: In
                values:
                - amd64
            weight: 100
