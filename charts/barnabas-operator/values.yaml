# Values that a parent chart can set for all of its subcharts.
global:
  # A registry, with or without a path. This chart uses it only with image.useGlobalRegistry.
  imageRegistry: ""

# The operator image. The tag defaults to the chart's appVersion. A localhost image must be
# preloaded on the nodes.
image:
  repository: localhost/barnabas/operator
  tag: ""
  pullPolicy: IfNotPresent
  # Pull the operator and broker images from global.imageRegistry, under the same paths as in the
  # release registry. Explicitly configured images are not affected.
  useGlobalRegistry: false
imagePullSecrets: []

# Broker image for KafkaClusters without spec.image. Defaults to
# localhost/barnabas/broker:<appVersion>.
brokerImage: ""

# Let the platform assign the UIDs of operator and broker pods. Enable this on OpenShift, which
# rejects UID 65532. On other platforms, brokers would be unable to write to their volumes.
assignedUsers: false

# Number of operator pods. One is the leader and the others are on standby.
replicas: 1

# Namespaces to watch; empty means all. If set, the operator gets no ClusterRole. Removing a
# namespace leaves finalizers on its KafkaTopics and KafkaUsers; see docs/operator.md to remove
# them.
#
# The ClusterRole amounts to cluster-admin: it may create workloads and Secrets in every namespace,
# which gives the permissions of the ServiceAccounts there.
watchNamespaces: []

# Further namespaces that hold only KafkaTopics and KafkaUsers; needs watchNamespaces. The operator
# gets a small Role there: its own resources, Secrets and Events, but no workloads, volumes or
# network objects. A KafkaCluster in such a namespace is not reconciled.
tenantNamespaces: []

# Aggregate RBAC permissions into the built-in `view`, `edit` and `admin` roles, so that teams can
# manage KafkaTopics and KafkaUsers in their namespaces. Ignored if watchNamespaces is set.
aggregateClusterRoles: true

# Enable leader election with a Lease. Required for more than one replica. If disabled, an upgrade
# stops the old operator pod before starting the new one.
leaderElection: true

# Install the CRDs. They are kept on uninstall and can belong to only one release, so disable this
# for any additional release.
crds:
  enabled: true

# Broker responses use up to 80Mi while being read, regardless of the number of clusters. The state
# kept per reconciliation grows with the partition count: raise the limit for clusters with 100,000
# partitions.
resources:
  requests: {cpu: 20m, memory: 32Mi}
  limits: {memory: 128Mi}

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# Prefer amd64 nodes, because the images may be built only for that architecture.
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      preference:
        matchExpressions:
        - {key: kubernetes.io/arch, operator: In, values: [amd64]}
priorityClassName: ""

# Create a NetworkPolicy that allows ingress to the operator only for metrics and probes.
networkPolicy: true

# A Service for Prometheus, on port 8080.
metrics:
  service: true

# Monitors, alerts and dashboards. Monitors and alerts require the Prometheus Operator CRDs. See
# docs/monitoring.md for the metrics and docs/alerts.md for the alerts.
monitoring:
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
  interval: 30s
  # Add the metric labels that Strimzi's dashboards select on.
  strimziLabels: false
  # Base URL of this repository's files, prepended to docs/alerts.md#... in runbook links.
  runbooks: ""
