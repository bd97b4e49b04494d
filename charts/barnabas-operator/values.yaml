# Values that a parent chart can set for all of its subcharts.
global:
  # A registry, with or without a path. This chart uses it only with image.useGlobalRegistry.
  imageRegistry: ""

# The operator image.
image:
  # Repository of the operator image. A localhost image must be preloaded on the nodes.
  repository: localhost/barnabas/operator
  # Tag of the operator image. Defaults to the chart's appVersion.
  tag: ""
  # Pull policy of the operator image.
  pullPolicy: IfNotPresent
  # Pull the operator and broker images from global.imageRegistry, under the same paths as in the
  # release registry, and the Kafka Connect image from apache/kafka there. Explicitly configured
  # images are not affected.
  useGlobalRegistry: false
# Pull Secrets for the operator image, such as [{name: registry}].
imagePullSecrets: []

# Broker image for KafkaClusters without spec.image. Defaults to
# localhost/barnabas/broker:<appVersion>.
brokerImage: ""

# Worker image for KafkaConnects without spec.image. Defaults to docker.io/apache/kafka:4.3.1.
connectImage: ""

# Let the platform assign the UIDs of operator, broker and Kafka Connect pods. Enable this on
# OpenShift, which rejects UID 65532. On other platforms, brokers would be unable to write to their
# volumes.
assignedUsers: false

# The default of a KafkaCluster's rollout.clientDnsCacheSeconds: how long each step of a rolling
# update or node drain waits for clients to forget a broker's old address.
clientDnsCacheSeconds: 60

# Number of operator pods. One is the leader and the others are on standby. They prefer different
# nodes, unless affinity has a podAntiAffinity.
replicas: 1

# Namespaces to watch; empty means all. If set, the operator gets no ClusterRole. Removing a
# namespace leaves finalizers on its topics, users and schemas; see docs/operations/upgrade.md to
# remove them.
#
# The ClusterRole amounts to cluster-admin: it may create workloads and Secrets in every namespace,
# which gives the permissions of the ServiceAccounts there.
watchNamespaces: []

# Further namespaces that hold only topics, users and schemas; needs watchNamespaces. The operator
# gets a small Role there: its own resources, Secrets, Events and reading ConfigMaps, but no
# workloads, volumes or network objects. A KafkaCluster, KafkaConnect, KafkaConnector, KafkaMirror or
# KafkaClusterLink in such a namespace is not reconciled.
tenantNamespaces: []

# Aggregate RBAC permissions into the built-in `view`, `edit` and `admin` roles, so that teams can
# manage topics, users, schemas, Kafka Connect and mirrors in their namespaces. Ignored if
# watchNamespaces is set.
aggregateClusterRoles: true

# Enable leader election with a Lease. Required for more than one replica. If disabled, an upgrade
# stops the old operator pod before starting the new one.
leaderElection: true

# Timings of leader election. Raise the duration and the deadline if the operator logs "lost the
# lease" while the API server restarts or the node is busy.
lease:
  # Time after the last renewal until another pod may take over.
  durationSeconds: 15
  # Time after the last renewal until the leader stops working. Must be less than durationSeconds.
  renewDeadlineSeconds: 12
  # Time between renewals. At most half of renewDeadlineSeconds.
  renewIntervalSeconds: 2

# The CustomResourceDefinitions.
crds:
  # Install the CRDs. They are kept on uninstall and can belong to only one release, so disable this
  # for any additional release.
  enabled: true

# CPU and memory of the operator container.
# Broker responses use up to 80Mi while being read, regardless of the number of clusters. The state
# kept per reconciliation grows with the partition count: raise the limit for clusters with 100,000
# partitions.
resources:
  requests: {cpu: 100m, memory: 32Mi}
  limits: {memory: 256Mi}

# Additional labels of the operator pods and the uninstall Job's pod.
podLabels: {}
# Annotations of the operator pods.
podAnnotations: {}
# Node selector of the operator pods.
nodeSelector: {}
# Tolerations of the operator pods. With leaderElection, a pod leaves a node that is unreachable or
# not ready after 15 s, unless a toleration here covers that taint.
tolerations: []
# Affinity of the operator pods. The default prefers amd64 nodes, because the images may be built
# only for that architecture.
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      preference:
        matchExpressions:
        - {key: kubernetes.io/arch, operator: In, values: [amd64]}
# PriorityClass of the operator pods.
priorityClassName: ""

# Create NetworkPolicies that allow ingress to the operator only for metrics and probes, and not
# from the namespaces of tenants.
networkPolicy: true

# NetworkPolicies that let the operator and the uninstall Job work in a namespace that denies egress
# by default. Requires networkPolicy. See docs/security/network.md.
egress:
  # When to create the egress policies: `always`, `never`, or `auto` if another NetworkPolicy
  # already restricts the pods' egress. Argo CD and `helm template` cannot detect that, and need
  # `always` in such a namespace.
  mode: auto
  # Ports of the Kubernetes API server, including the target port of the `kubernetes` Service.
  apiServerPorts: [443, 6443, 8443]
  # IP ranges of the Kubernetes API server. If empty, its ports are allowed to any destination.
  apiServerCIDRs: []

# The operator's metrics.
metrics:
  # Create a Service for Prometheus, on port 8080.
  service: true

# Monitors, alerts and dashboards. See docs/reference/metrics.md and docs/alerts.md.
monitoring:
  # Create the monitoring resources. Monitors and alerts require the Prometheus Operator CRDs.
  enabled: false
  # Scrapes the operator and the nodes of all clusters.
  monitors: true
  # Creates a PrometheusRule with the alerts.
  rules: true
  # Creates a ConfigMap with dashboards for the Grafana sidecar.
  dashboards: true
  # Namespace of the dashboard ConfigMap. Defaults to the release namespace.
  dashboardNamespace: ""
  # Labels that Prometheus uses to select monitors and rules, such as {release: prometheus}.
  labels: {}
  # Namespaces that may reach the metrics ports even if a KafkaTenant selects them, such as that of
  # Prometheus. While this is empty, a KafkaTenant that selects every namespace excludes none.
  # Applies regardless of `enabled`.
  scraperNamespaces: []
  # Scrape interval.
  interval: 30s
  # Add the metric labels that Strimzi's dashboards select on.
  strimziLabels: false
  # Base URL of this repository's files, prepended to docs/alerts.md#... in runbook links.
  runbooks: ""
