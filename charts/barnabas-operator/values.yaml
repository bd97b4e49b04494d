# What a chart that has this one in it can set for all its charts.
global:
  # A registry, with or without a path. This chart uses it only with image.useGlobalRegistry.
  imageRegistry: ""

# Image of the operator; the tag is by default the chart's appVersion. An image of localhost is found
# only where somebody has put it on the nodes.
image:
  repository: localhost/barnabas/operator
  tag: ""
  pullPolicy: IfNotPresent
  # Whether the images of operator and brokers come from global.imageRegistry, where they have the
  # same paths as in the registry of the release. An image that a value names stays where it is.
  useGlobalRegistry: false
imagePullSecrets: []

# Image of brokers whose KafkaCluster names none, by default localhost/barnabas/broker:<appVersion>.
brokerImage: ""

# Whether Kubernetes chooses the users of the operator and the brokers, as OpenShift does, which
# refuses 65532. Elsewhere brokers could not write to their disks then.
assignedUsers: false

# One operator acts, the others wait to take over.
replicas: 1

# Namespaces to look after; all, if empty. With namespaces, the operator gets no ClusterRole. One
# that is taken out keeps finalizers on its KafkaTopics and KafkaUsers: docs/operator.md says how to
# take them off.
#
# The ClusterRole amounts to cluster-admin: it may create workloads and Secrets in every namespace,
# which gives the permissions of the ServiceAccounts there.
watchNamespaces: []

# Further namespaces that hold only KafkaTopics and KafkaUsers; needs watchNamespaces. The operator
# gets a small Role there: its own resources, Secrets and Events, but no workloads, volumes or
# network objects. A KafkaCluster in such a namespace is not reconciled.
tenantNamespaces: []

# Whether the roles `view`, `edit` and `admin` of Kubernetes get rights, so that teams can manage
# KafkaTopics and KafkaUsers in their namespaces. With watchNamespaces they get none.
aggregateClusterRoles: true

# Whether an operator has to hold a lease to act. Needed with more than one replica. Without it, an
# upgrade ends the old operator before it starts the new one.
leaderElection: true

# Whether to install the CustomResourceDefinitions. They are kept when the chart is removed, and
# belong to one release: false for any other.
crds:
  enabled: true

# Answers of brokers may take 80Mi while they are read, however many clusters there are. What is kept
# of them for a pass grows with the partitions: clusters with 100,000 of them need more.
resources:
  requests: {cpu: 20m, memory: 32Mi}
  limits: {memory: 128Mi}

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# Images may be for x86-64 alone: a node of another kind is the last choice.
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      preference:
        matchExpressions:
        - {key: kubernetes.io/arch, operator: In, values: [amd64]}
priorityClassName: ""

# Whether a NetworkPolicy closes all ports of the operator but the one for metrics and probes.
networkPolicy: true

# A Service for Prometheus, on port 8080.
metrics:
  service: true

# Monitors, alerts and dashboards. The first two need the custom resources of the Prometheus
# operator. docs/monitoring.md explains the metrics, docs/alerts.md the alerts.
monitoring:
  enabled: false
  # Scrapes the operator and the nodes of all clusters.
  monitors: true
  # Alerts.
  rules: true
  # Dashboards for the sidecar of Grafana, in a ConfigMap.
  dashboards: true
  # Where the sidecar looks for them, if not in the namespace of the release.
  dashboardNamespace: ""
  # Labels by which Prometheus chooses monitors and rules, such as {release: prometheus}.
  labels: {}
  interval: 30s
  # Whether metrics also get the labels that the dashboards of Strimzi select by.
  strimziLabels: false
  # What precedes docs/alerts.md#... in links of alerts: the address of this repository's files.
  runbooks: ""
